/**
 * One cluster member for open-state.bench.ts: `stored-member.js NAME DIRECTORY MEMBERS_AS_JSON`. Its machine appends
 * each command to a file, keeps nothing in memory, and applies no command during a snapshot.
 *
 * It prints `ready` once it is open, and then answers each line of its input with its status as JSON. For the line
 * `load POSITION PAUSE_MS` it first executes commands up to that position, and for `read` it first catches up.
 */

import fs from "node:fs";
import path from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as pause } from "node:timers/promises";

import { open } from "quorate/consensus";

const COMMAND = new Uint8Array(256 << 10).fill(1);
const [name = "", directory = "", members = ""] = process.argv.slice(2);
const file = path.join(directory, "state");
fs.mkdirSync(directory, { recursive: true });
fs.appendFileSync(file, "");
/** When this process has applied each position, in milliseconds since 1970. */
const appliedAt: Record<number, number> = {};
let [snapshots, restores] = [0, 0];

const replica = await open({
  name,
  dataDir: path.join(directory, "log"),
  members: JSON.parse(members),
  timeoutMs: 300_000,
  machine: {
    codec: { encode: (bytes: Uint8Array) => bytes, decode: (bytes: Uint8Array) => bytes },
    position: () => Math.floor(fs.statSync(file).size / COMMAND.length),
    apply(bytes: Uint8Array, position: number) {
      fs.appendFileSync(file, bytes);
      appliedAt[position] = performance.timeOrigin + performance.now();
    },
    snapshot: () => (snapshots++, fs.createReadStream(file)),
    async restore(chunks) {
      restores++;
      await fs.promises.writeFile(file, chunks);
    },
  },
});
console.log("ready");

for await (const line of createInterface({ input: process.stdin })) {
  const [word, position, pauseMs] = line.split(" ");
  if (word === "load") await load(Number(position), Number(pauseMs));
  if (word === "read") await replica.read(() => {});
  console.log(JSON.stringify({ appliedAt, snapshots, restores, peakBytes: process.resourceUsage().maxRSS * 1024 }));
}
await replica.close();

/** Executes commands one after the other. A member that catches up from a snapshot may have no result for one. */
async function load(position: number, pauseMs: number): Promise<void> {
  while (replica.position < position) await Promise.all([replica.execute(COMMAND).catch(() => {}), pause(pauseMs)]);
}
