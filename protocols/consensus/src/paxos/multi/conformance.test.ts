/** Multi-Paxos in the conformance suite of ordered logs. */

import { compareAll, comparedEngineOf, paxosEngine, playSuite, raftEngine } from "../../conformance/engines.fixture.ts";

const narrow = { inflightMessages: 1, appendBytes: 64, window: 2 };

playSuite("Multi-Paxos", (seed) =>
  seed % 3 === 0 ? paxosEngine("narrow", narrow) : paxosEngine("wide", { leaseReads: true }),
);

compareAll("Multi-Paxos, wide and narrow, and Raft", [
  comparedEngineOf(paxosEngine("Multi-Paxos")),
  comparedEngineOf(paxosEngine("narrow Multi-Paxos", narrow)),
  comparedEngineOf(raftEngine("Raft")),
]);
