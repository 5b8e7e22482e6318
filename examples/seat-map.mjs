// No seat is sold twice, although customers book at different replicas and the leader stops: on Raft, Multi-Paxos and Zab.
//
//     npm install quorate
//     node seat-map.mjs

import { broadcastChannelTransport, memoryStorage, open, Refusal } from "quorate/consensus";

class SeatMap {
  seats = {};

  apply({ seat, guest }) {
    if (seat in this.seats) throw new Refusal(`${seat} is taken`);
    this.seats[seat] = guest;
    return `${guest} has ${seat}`;
  }

  snapshot() {
    return [new TextEncoder().encode(JSON.stringify(this.seats))];
  }

  async restore(chunks) {
    for await (const chunk of chunks) this.seats = JSON.parse(new TextDecoder().decode(chunk));
  }
}

const members = ["a", "b", "c"];

for (const protocol of ["raft", "paxos", "zab"]) {
  // The three replicas run in this one process, so they need neither ports nor disks.
  const start = (name) => {
    const transport = broadcastChannelTransport(protocol);
    return open({ name, members, protocol, transport, storage: memoryStorage(), machine: new SeatMap() });
  };
  const replicas = await Promise.all(members.map(start));
  const book = async (replica, guest) => {
    console.log(`${protocol}: ${await replica.execute({ seat: "12A", guest }).catch((error) => error.message)}`);
  };
  await book(replicas[0], "Ada");

  const leader = replicas.find(({ name }) => name === replicas[0].leader);
  await leader.close();
  const survivor = replicas.find((replica) => replica !== leader);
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
