// No seat is sold twice, although customers book at different replicas and the leader is killed. Each replica is a
// process of its own, and the same state machine runs on Raft, Multi-Paxos and Zab.
//
//     npm install quorate
//     node seat-map.ts

import assert from "node:assert/strict";
import { fork } from "node:child_process";
import { once } from "node:events";
import fs from "node:fs";
import { connect, createServer } from "node:net";
import os from "node:os";
import path from "node:path";
import { type Machine, open, Refusal } from "quorate/consensus";

type Booking = { seat: string; guest: string };

class SeatMap implements Machine<Booking, string> {
  seats: Record<string, string> = {};

  apply({ seat, guest }: Booking) {
    if (seat in this.seats) throw new Refusal(`${seat} is taken`);
    this.seats[seat] = guest;
    return `${guest} has ${seat}`;
  }

  snapshot() {
    return [new TextEncoder().encode(JSON.stringify(this.seats))];
  }

  async restore(chunks: AsyncIterable<Uint8Array>) {
    for await (const chunk of chunks) this.seats = JSON.parse(new TextDecoder().decode(chunk));
  }
}

interface Settings {
  protocol: "raft" | "paxos" | "zab";
  name: string;
  members: Record<string, string>;
  dataDir: string;
}

/** A replica's process. It books what it is sent, and answers with the result and the leader's name. */
async function runReplica(settings: Settings) {
  const replica = await open({ ...settings, machine: new SeatMap() });
  const book = async (booking: Booking) => {
    const result = await replica.execute(booking).catch((error: Error) => error.message);
    process.send?.({ result, leader: replica.leader });
  };
  process.on("message", (booking: Booking) => void book(booking));
  process.on("disconnect", () => process.exit());
  process.send?.("ready");
}

async function startReplica(settings: Settings) {
  const child = fork(import.meta.filename, [JSON.stringify(settings)]);
  await once(child, "message");
  const book = async (seat: string, guest: string): Promise<{ result: string; leader: string }> => {
    child.send({ seat, guest });
    return (await once(child, "message"))[0];
  };
  const kill = async () => child.kill("SIGKILL") && (await once(child, "exit"));
  return { name: settings.name, book, kill };
}

/** Finds free ports. Each has just closed a connection, which keeps Linux from handing it out again at once. */
async function freeAddresses(names: string[]) {
  const addresses: Record<string, string> = {};
  for (const name of names) {
    const server = createServer((socket) => socket.destroy());
    await once(server.listen(0, "127.0.0.1"), "listening");
    const { port } = Object(server.address());
    await once(connect(port, "127.0.0.1").resume(), "close");
    await once(server.close(), "close");
    addresses[name] = `127.0.0.1:${port}`;
  }
  return addresses;
}

async function demonstrate(protocol: Settings["protocol"]) {
  const [members, folder] = [await freeAddresses(["a", "b", "c"]), fs.mkdtempSync(path.join(os.tmpdir(), "seats-"))];
  const start = (name: string) => startReplica({ protocol, name, members, dataDir: path.join(folder, name) });
  const replicas = await Promise.all([start("a"), start("b"), start("c")]);
  console.log(protocol);
  const first = await replicas[0].book("12A", "Ada");
  console.log(`  ${first.result}`);

  const leader = replicas.find(({ name }) => name === first.leader);
  const survivor = replicas.findLast((replica) => replica !== leader);
  assert.ok(leader && survivor);
  await leader.kill();
  console.log("  the leader is killed");
  console.log(`  Bob asks for 12A: ${(await survivor.book("12A", "Bob")).result}`);
  const last = await survivor.book("12B", "Bob");
  console.log(`  ${last.result}`);
  assert.notEqual(last.leader, first.leader);

  await Promise.all(replicas.map(({ kill }) => kill()));
  fs.rmSync(folder, { recursive: true });
}

// A replica's process gets its settings as the argument. You can pass the name of one protocol, to see only that.
const [given = ""] = process.argv.slice(2);
if (process.send) await runReplica(JSON.parse(given));
else
  for (const protocol of ["raft", "paxos", "zab"] as const)
    if (given === "" || given === protocol) await demonstrate(protocol);

// Prints:
// raft
//   Ada has 12A
//   the leader is killed
//   Bob asks for 12A: 12A is taken
//   Bob has 12B
// paxos
//   Ada has 12A
//   the leader is killed
//   Bob asks for 12A: 12A is taken
//   Bob has 12B
// zab
//   Ada has 12A
//   the leader is killed
//   Bob asks for 12A: 12A is taken
//   Bob has 12B
