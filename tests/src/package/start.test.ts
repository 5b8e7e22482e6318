import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { createInterface } from "node:readline";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

import { NEEDS_SIGNALS } from "@quorate/testkit/platform";

const ROOT = fileURLToPath(new URL("../../..", import.meta.url));

test("SIGTERM to npm start ends the whole cluster", NEEDS_SIGNALS, async (t) => {
  const dataDir = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-start-"));
  t.after(() => fs.rmSync(dataDir, { recursive: true, force: true }));
  // `--ignore-scripts` skips the build, because other tests are using its output.
  const npm = ["start", "--ignore-scripts", "--", "--json", "--port-base", "0"];
  const child = spawn("npm", [...npm, "--nodes", "1", "--data-dir", dataDir], {
    cwd: ROOT,
    stdio: ["ignore", "pipe", "inherit"],
  });
  const lines: string[] = [];
  const output = createInterface({ input: child.stdout });
  await new Promise<void>((resolve) => {
    output.on("line", (line) => {
      lines.push(line);
      if (line.includes('"ready"')) resolve();
    });
  });
  child.kill("SIGTERM");
  // All processes hold the write end of the pipe, so it closes when the last one ends.
  await new Promise((resolve) => output.once("close", resolve));
  assert.match(lines.at(-1)!, /"event":"stopped"/);
});
