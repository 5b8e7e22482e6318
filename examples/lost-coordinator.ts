// A coordinator crashes after both databases have prepared. Two-phase commit keeps their locks; the others release them.
//
//     npm install quorate
//     node lost-coordinator.ts

import { PaxosCommit, ThreePhaseCommit, TwoPhaseCommit } from "quorate/commit";
import { Simulation } from "quorate/lab";

const participants = ["orders", "stock"];
const nodes = ["shop", ...participants];
const protocols = {
  "two-phase commit": () => new TwoPhaseCommit(),
  "three-phase commit": () => new ThreePhaseCommit(),
  "Paxos Commit": () => new PaxosCommit({ acceptors: nodes }),
};

for (const [name, create] of Object.entries(protocols)) {
  const locked = new Set<string>();
  const cluster = new Simulation({
    seed: 1,
    nodes,
    create,
    // A database locks its rows when it prepares, and releases them when it has the outcome.
    onOutput(database, { type, tx }) {
      if (type === "prepare") {
        locked.add(database);
        cluster.request(database, { type: "vote", tx, vote: "yes" });
      } else {
        locked.delete(database);
        cluster.request(database, { type: "applied", tx });
      }
    },
  });
  cluster.request("shop", { type: "begin" }, (answer) => {
    if (answer.type === "begun") cluster.request("shop", { type: "commit", tx: answer.tx, participants });
  });
  while (locked.size < participants.length) cluster.step();
  cluster.crash("shop");
  cluster.runFor(60_000);
  console.log(`${name}: ${locked.size} databases are locked after a minute`);
}

// Prints:
// two-phase commit: 2 databases are locked after a minute
// three-phase commit: 0 databases are locked after a minute
// Paxos Commit: 0 databases are locked after a minute
