/**
 * An instance whose command scans an array slowly. Its parent sends the milliseconds that each element takes, or asks
 * how often this instance has run such a slow command.
 */

import { Node } from "../node/node.ts";

const [name = "", dataDir = "", members = ""] = process.argv.slice(2);
const node = new Node({
  name,
  dataDir,
  members: JSON.parse(members),
  secret: "s".repeat(32),
  flags: { logLevel: "silent" },
});
const nap = new Int32Array(new SharedArrayBuffer(4));
let runs = 0;
const items = node.replicate("items", {
  initial: Array.from({ length: 1000 }, (_, n) => ({ n })),
  apply: (state, eachMs: number) => {
    if (eachMs > 0) runs++;
    return state.filter((each) => Atomics.wait(nap, 0, 0, eachMs) === "timed-out" && each.n >= 0).length;
  },
});
await node.start();
process.on("message", (eachMs: number | "runs") => {
  if (eachMs === "runs") process.send!(runs);
  else void items.execute(eachMs, { timeoutMs: 60_000 }).then((length) => process.send!(length));
});
process.send!(0);
