/**
 * Compares what the libraries send and store with stored samples. Those of Raft, Multi-Paxos, Zab, atomic commit and
 * the CRDTs, and the blockchains' records, are checked beside their code.
 */

import assert from "node:assert/strict";
import { test } from "node:test";

import { testSamples } from "@quorate/testkit/samples";
import { storedJson } from "@quorate/testkit/stored-files";

import { chainCodecs, ed25519Crypto, ed25519Signer } from "@quorate/package/blockchain";
import * as clocks from "@quorate/package/clocks";
import { synodCodecs } from "@quorate/package/consensus";
import { plumtreeCodecs, serfCodecs } from "@quorate/package/gossip";

testSamples("messages of the synod", synodCodecs.messages);
testSamples("records of the synod", synodCodecs.records);
testSamples("messages of SWIM and Serf in run", serfCodecs.messages);
testSamples("records of Serf in run", serfCodecs.records);
testSamples("messages of Plumtree", plumtreeCodecs.messages);
testSamples("messages of the blockchains", chainCodecs.messages);

test("the clocks write and read their stamps as in the stored sample", async () => {
  const { DottedSet, HybridClock, IntervalStamp, LamportClock, VectorClock, VersionVector } = clocks;
  const records: unknown[] = [];
  const empty = new DottedSet<string>();
  const stamps = {
    lamport: new LamportClock("ada").tick(),
    hybrid: new HybridClock("ada").tick(1_800_000_000_000, { persist: (record) => records.push(record) }),
    vector: new VectorClock("bob").receive(new VectorClock("ada").tick()),
    dotted: empty.write(empty.context, "a", "milk").sync(empty.write(empty.context, "b", "bread")),
    interval: IntervalStamp.seed.event().fork()[1].event(),
    records,
  };
  const stored = await storedJson<Record<string, unknown>>("stamps-of-clocks", () => stamps);
  const read = {
    lamport: clocks.lamportFromJSON(stored["lamport"]),
    hybrid: clocks.hybridFromJSON(stored["hybrid"]),
    vector: VersionVector.fromJSON(stored["vector"]),
    dotted: clocks.dottedSetFromJSON(stored["dotted"], String),
    interval: clocks.intervalFromJSON(stored["interval"]),
    records,
  };
  for (const each of [stamps, read]) assert.equal(JSON.stringify(each), JSON.stringify(stored));
});

test("a key gives the same address and signature as in the stored sample", async () => {
  const [signer, hash] = [ed25519Signer(new Uint8Array(32).fill(1)), ed25519Crypto.hash(Uint8Array.of(42))];
  const made = { address: signer.address, hash, signature: signer.sign(hash) };
  assert.deepEqual(await storedJson("ed25519-signatures", () => made), made);
});
