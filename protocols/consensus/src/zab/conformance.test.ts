/** Zab passes the suite of all ordered logs. */

import {
  compareAll,
  comparedEngineOf,
  paxosEngine,
  playSuite,
  raftEngine,
  zabEngine,
} from "../conformance/engines.fixture.ts";

const narrow = { inflightMessages: 1, appendBytes: 64 };

playSuite("Zab", (seed) => (seed % 3 === 0 ? zabEngine("narrow", narrow) : zabEngine("wide", { leaseReads: true })));

compareAll("Zab, wide and narrow, Raft and Multi-Paxos", [
  comparedEngineOf(zabEngine("Zab")),
  comparedEngineOf(zabEngine("narrow Zab", narrow)),
  comparedEngineOf(raftEngine("Raft")),
  comparedEngineOf(paxosEngine("Multi-Paxos")),
]);
