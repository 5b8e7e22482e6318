import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import { type AddressInfo, createServer, type Socket } from "node:net";
import os from "node:os";
import path from "node:path";
import { test } from "node:test";

interface Pool {
  runJob(job: object, outputFile: string, settings: object): Promise<{ readonly output: string }>;
}

const POOL = new URL("../../../tools/test-pool.mjs", import.meta.url).href;
const TIMEOUT_MS = 60_000;

/** A test file that fails once and then hangs. It ignores SIGTERM, and so does its child, which connects to `port`. */
function hangingFile(port: number): string {
  const stubborn = 'process.on("SIGTERM", () => {});';
  const child = `${stubborn} require("node:net").connect(${port}, "127.0.0.1");`;
  return `const { test } = require("node:test");
    test("an early failure", () => Promise.reject(new Error("wrong")));
    test("a hang", () => new Promise(() => {
      ${stubborn}
      require("node:child_process").spawn(process.execPath, ["-e", ${JSON.stringify(child)}]);
    }));`;
}

test("a job that times out is killed with its children, and its report names the file and the failures", async (t) => {
  if (process.platform === "win32") return t.skip("Windows has no process groups");
  const pool = (await import(POOL)) as Pool;
  const folder = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-pool-"));
  const server = createServer().listen(0, "127.0.0.1");
  t.after(() => fs.rmSync(folder, { recursive: true }));
  t.after(() => server.close());
  await once(server, "listening");
  const files = ["hangs.cjs", "later.cjs"].map((name) => path.join(folder, name));
  fs.writeFileSync(files[0]!, hangingFile((server.address() as AddressInfo).port));
  fs.writeFileSync(files[1]!, "");
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const job = { name: "job", row: { kind: "quick" }, files };
  const result = pool.runJob(job, path.join(folder, "output.txt"), { timeoutMs: TIMEOUT_MS, nodeFlags: [] });
  const [child] = (await once(server, "connection")) as [Socket];
  const hasChildEnded = once(child.resume(), "close");
  // The first tick sends SIGTERM, and the second one SIGKILL.
  t.mock.timers.tick(TIMEOUT_MS);
  t.mock.timers.tick(TIMEOUT_MS);
  assert.match((await result).output, /timed out in .*hangs\.cjs\.\n.*failed until then:\n *✖ an early failure/);
  await hasChildEnded;
});
