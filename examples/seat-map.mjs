// No seat is sold twice, although customers book at different replicas and the leader crashes: on Raft, Multi-Paxos and Zab.
//
//     npm install quorate
//     node seat-map.mjs

import { execute, JsonStateMachine, Replica } from "quorate/consensus";
import { MultiPaxos, multiPaxosDefaults, Raft, raftDefaults, Zab, zabDefaults } from "quorate/consensus";
import { Simulation } from "quorate/lab";

const voters = ["a", "b", "c"];
const logs = {
  Raft: () => new Raft(raftDefaults({ voters })),
  "Multi-Paxos": () => new MultiPaxos(multiPaxosDefaults({ voters })),
  Zab: () => new Zab(zabDefaults({ voters })),
};

function book(seats, { seat, guest }) {
  if (seat in seats) throw new Error(`${seat} is taken`);
  seats[seat] = guest;
  return `${guest} has ${seat}`;
}

for (const [name, log] of Object.entries(logs)) {
  const create = () => new Replica(log(), new JsonStateMachine({}, book));
  const cluster = new Simulation({ seed: 1, nodes: voters, create, lossPermille: 50 });
  const print = ({ result }) => console.log(`${name}: ${result.value ?? result.error}`);
  cluster.request("a", execute({ seat: "12A", guest: "Ada" }), print);
  cluster.runFor(5000);

  cluster.crash(cluster.process("a").leader);
  const survivor = voters.find((node) => cluster.isUp(node));
  cluster.request(survivor, execute({ seat: "12A", guest: "Bob" }), print);
  cluster.runFor(5000);
}

// Prints:
// Raft: Ada has 12A
// Raft: 12A is taken
// Multi-Paxos: Ada has 12A
// Multi-Paxos: 12A is taken
// Zab: Ada has 12A
// Zab: 12A is taken
