/**
 * One cluster member for open.bench.ts: `open-member.js NAME DIRECTORY MEMBERS_AS_JSON [SECRET]`. Its state machine is
 * a map of strings.
 *
 * It prints `ready` once it knows a leader, and then answers each line of its input with its status as JSON. For the
 * line `load CALLERS COMMANDS`, it first executes that many commands. bench/hashicorp-raft/main.go does the same.
 */

import { createInterface } from "node:readline";
import { setTimeout as pause } from "node:timers/promises";

import { open } from "quorate/consensus";

const [name = "", dataDir = "", members = "", secret] = process.argv.slice(2);
const VALUE = "v".repeat(64);
let values = new Map<string, string>();

const replica = await open({
  name,
  dataDir,
  members: JSON.parse(members),
  ...(secret !== undefined && { secret }),
  machine: {
    apply: ({ key, value }: { key: string; value: string }) => values.set(key, value).size,
    snapshot: () => [Buffer.from(JSON.stringify([...values]))],
    async restore(chunks) {
      for await (const chunk of chunks) values = new Map(JSON.parse(Buffer.from(chunk).toString()));
    },
  },
});
while (replica.leader === undefined) await pause(10);
console.log("ready");

for await (const line of createInterface({ input: process.stdin })) {
  const [word, callers, commands] = line.split(" ");
  const startMs = performance.now();
  if (word === "load") await load(Number(callers), Number(commands));
  const loadUs = 1000 * (performance.now() - startMs);
  const { user, system } = process.cpuUsage();
  console.log(JSON.stringify({ isLeader: replica.isLeader, applied: replica.position, cpuUs: user + system, loadUs }));
}
await replica.close();

async function load(callers: number, commands: number): Promise<void> {
  let started = 0;
  const call = async (): Promise<void> => {
    while (++started <= commands) await replica.execute({ key: `key-${started % 1000}`, value: VALUE });
  };
  await Promise.all(Array.from({ length: callers }, call));
}
