/**
 * An instance whose command scans an array slowly. Its parent sends the milliseconds that a scan is to take, or asks
 * how often this instance has run such a slow command.
 */

import { Node } from "../node/node.ts";

const [name = "", dataDir = "", members = "", electionMs = ""] = process.argv.slice(2);
const flags = { logLevel: "silent", electionMs: Number(electionMs) };
const node = new Node({ name, dataDir, members: JSON.parse(members), secret: "s".repeat(32), flags });
const nap = new Int32Array(new SharedArrayBuffer(4));
let runs = 0;
const items = node.replicate("items", {
  initial: Array.from({ length: 1000 }, (_, n) => ({ n })),
  apply: (state, ms: number) => {
    if (ms > 0) runs++;
    const beganMs = performance.now();
    const waitFor = (n: number): string => Atomics.wait(nap, 0, 0, beganMs + (ms * n) / 1000 - performance.now());
    return state.filter(({ n }) => waitFor(n) === "timed-out").length;
  },
});
await node.start();
process.on("message", (ms: number | "runs") => {
  if (ms === "runs") process.send!(runs);
  else void items.execute(ms, { timeoutMs: 60_000 }).then((length) => process.send!(length));
});
process.send!(0);
