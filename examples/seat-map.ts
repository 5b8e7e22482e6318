// No seat is sold twice, although customers book at different replicas and the leader stops: on Raft, Multi-Paxos and
// Zab.
//
//     npm install quorate
//     node seat-map.ts

import assert from "node:assert/strict";

import {
  broadcastChannelTransport,
  type Machine,
  memoryStorage,
  open,
  Refusal,
  type RunningReplica,
} from "quorate/consensus";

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

const members = ["a", "b", "c"];

for (const protocol of ["raft", "paxos", "zab"] as const) {
  // The three replicas run in this one process, so they need neither ports nor disks.
  const start = (name: string) => {
    const transport = broadcastChannelTransport(protocol);
    return open({ name, members, protocol, transport, storage: memoryStorage(), machine: new SeatMap() });
  };
  const replicas = await Promise.all([start("a"), start("b"), start("c")]);
  const book = async (replica: RunningReplica<SeatMap>, guest: string) => {
    console.log(`${protocol}: ${await replica.execute({ seat: "12A", guest }).catch((error: Error) => error.message)}`);
  };
  await book(replicas[0], "Ada");

  const leader = replicas.find(({ name }) => name === replicas[0].leader);
  const survivor = replicas.find((replica) => replica !== leader);
  assert.ok(leader && survivor);
  await leader.close();
  await book(survivor, "Bob");
  await Promise.all(replicas.map((replica) => replica.close()));
}

// Prints:
// raft: Ada has 12A
// raft: 12A is taken
// paxos: Ada has 12A
// paxos: 12A is taken
// zab: Ada has 12A
// zab: 12A is taken
