/** Raft in the conformance suite of ordered logs. */

import { compareAll, comparedEngineOf, playSuite, raftEngine } from "../conformance/engines.fixture.ts";

const narrow = { inflightMessages: 1, appendBytes: 64 };

playSuite("Raft", (seed) =>
  seed % 3 === 0 ? raftEngine("narrow Raft", narrow) : raftEngine("Raft", { leaseReads: true }),
);

compareAll("a wide and a narrow Raft", [
  comparedEngineOf(raftEngine("Raft")),
  comparedEngineOf(raftEngine("narrow Raft", narrow)),
]);
