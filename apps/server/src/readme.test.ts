import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

test("the example of the README runs", async (t) => {
  const readme = fs.readFileSync(new URL("../README.md", import.meta.url), "utf8");
  const example = /```ts\n(.*?)```/s.exec(readme)![1]!;
  const directory = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-readme-"));
  t.after(() => fs.rmSync(directory, { recursive: true }));
  // Write the example into the package's directory, so that its imports resolve.
  const file = fileURLToPath(new URL(`readme-example-${process.pid}.mjs`, import.meta.url));
  fs.writeFileSync(file, example);
  t.after(() => fs.rmSync(file));
  const child = spawn(process.execPath, [file], { cwd: directory });
  const [out, status] = await Promise.all([text(child.stdout), new Promise((resolve) => child.on("close", resolve))]);
  assert.match(out, /^etcd clients connect to 127\.0\.0\.1:\d+\n$/);
  assert.equal(status, 0);
});
