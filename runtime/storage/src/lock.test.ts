import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";

import { DataDirectory } from "./data-directory.ts";
import type { Processes } from "./lock.ts";

const OWNER = { clusterToken: "c1", nodeId: "n1" };

/** Simulates a system without `/proc`, on which every pid belongs to some running program. */
function withoutStartTimes(pid: number): Processes {
  return { self: () => ({ pid, started: "0", boot: "0" }), alive: () => true };
}

const CASES = [
  ["another program has got its pid", "data", 33],
  ["the next process gets its pid", "data", 32],
  ["the directory's path is too long for a socket", "d".repeat(120), 33],
] as const;

for (const [circumstance, name, pid] of CASES) {
  test(`without /proc, a lock lasts exactly as long as its process, also if ${circumstance}`, async (t) => {
    const parent = fs.mkdtempSync(join(tmpdir(), "quorate-lock-"));
    t.after(() => fs.rmSync(parent, { recursive: true }));
    const options = { path: join(parent, name), ...OWNER };
    const source = `
      import { DataDirectory } from ${JSON.stringify(new URL("index.js", import.meta.url).href)};
      const processes = (${withoutStartTimes.toString()})(32);
      await DataDirectory.open({ ...${JSON.stringify(options)}, processes });
      process.stdout.write("open");
      setInterval(() => undefined, 1000);`;
    const holder = spawn(process.execPath, ["--input-type=module", "-e", source]);
    t.after(() => holder.kill("SIGKILL"));
    await once(holder.stdout, "data");
    const { existsSync } = fs;
    t.mock.method(fs, "existsSync", (file: string) => !file.startsWith("/proc") && existsSync(file));
    const open = (own: number) => DataDirectory.open({ ...options, processes: withoutStartTimes(own) });
    await assert.rejects(open(pid), /in use by process 32/);
    holder.kill("SIGKILL");
    await once(holder, "exit");
    const successor = await open(pid);
    await assert.rejects(open(34), new RegExp(`in use by process ${pid}`));
    await successor.close();
  });
}
