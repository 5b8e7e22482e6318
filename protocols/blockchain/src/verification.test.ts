/** Light clients and new nodes that begin at a checkpoint, for the chains of each engine. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { Simulation } from "@quorate/lab";

import {
  authorityGenesis,
  beginAt,
  type ChainCheckpoint,
  type ConsensusState,
  type EngineRequest,
  type EngineVocabulary,
  fakeCrypto,
  fakeSigner,
  type Header,
  ProofOfAuthority,
  ProofOfStake,
  ProofOfWork,
  type Rules,
  stakeGenesis,
  verifyNext,
  workGenesis,
} from "./index.ts";

const NODES = ["a", "b", "c", "d"];
const FIRST = { timestamp: 0, payload: new Uint8Array() };
const BITS = 0x207fffff;
type Node = ProofOfAuthority | ProofOfStake | ProofOfWork;

const ENGINES: { readonly [name: string]: (self: string, checkpoint?: ChainCheckpoint) => Node } = {
  "proof of authority": (self, checkpoint) =>
    new ProofOfAuthority({ ...common(self, checkpoint), genesis: authorityGenesis(fakeCrypto, NODES, FIRST) }),
  "proof of stake": (self, checkpoint) => new ProofOfStake({ ...common(self, checkpoint), genesis: STAKE_GENESIS }),
  "proof of work": (self, checkpoint) =>
    new ProofOfWork({
      ...common(self, checkpoint),
      genesis: workGenesis(fakeCrypto, BITS, FIRST),
      difficulty: { blockMs: 1000, periodBlocks: 5, limitBits: BITS },
      work: () => 0n,
    }),
};
const STAKE_GENESIS = stakeGenesis(
  fakeCrypto,
  NODES.map((address) => ({ address, power: 1 })),
  FIRST,
);

function common(self: string, checkpoint: ChainCheckpoint | undefined) {
  return {
    crypto: fakeCrypto,
    signer: fakeSigner(self),
    peers: NODES.filter((node) => node !== self),
    ...(checkpoint === undefined ? {} : { checkpoint }),
  };
}

/** A cluster with an execution layer that accepts everything and archives nothing. */
function run(create: (self: string) => Node): Simulation<EngineVocabulary, Node> {
  const world: Simulation<EngineVocabulary, Node> = new Simulation({
    seed: 1,
    nodes: NODES,
    create,
    onOutput(node, output) {
      if (output.type === "build") {
        const { parent, timestamp } = output;
        ask(node, { type: "built", parent, timestamp, payload: new Uint8Array() });
      }
      if (output.type === "validate") {
        ask(node, { type: "verdict", hash: output.hash, isValid: true });
      }
      // One miner suffices, and finds each block at once.
      if (output.type === "mine" && node === "a" && world.process("a")!.head.height < 12) {
        ask(node, { type: "mined", header: output.header, nonce: 0 });
      }
    },
  });
  const ask = (node: string, request: EngineRequest): void => {
    world.request(node, request, () => {});
  };
  for (const node of NODES) ask(node, { type: "clock", unixMs: world.now });
  return world;
}

for (const [name, create] of Object.entries(ENGINES)) {
  const world = run((self) => create(self));
  while (world.process("a")!.head.height < 12) world.runFor(1);
  const { tree, rules } = world.process("a")!;
  // The test treats all engines alike, whatever their state is.
  const known = rules as Rules<ConsensusState>;
  const chain = tree.chain(0).map(({ hash, block, state }) => ({ hash, header: block, state }));

  test(`${name}: a light client follows the headers, and refuses changed ones`, () => {
    let last = chain[0]!;
    for (const next of chain.slice(1)) {
      const { header } = next;
      const wrong: readonly Partial<Header>[] = [
        { parent: "another" },
        { height: header.height + 1 },
        { stateHash: "another" },
        { timestamp: last.header.timestamp },
        { proposer: "unknown", proof: { round: 0, signatures: [] } },
      ];
      for (const change of name === "proof of work" ? wrong.slice(0, 4) : wrong) {
        const result = verifyNext(known, fakeCrypto, last, { ...header, ...change });
        assert.equal(typeof result, "string", JSON.stringify(change));
      }
      assert.deepEqual(verifyNext(known, fakeCrypto, last, header), next);
      last = next;
    }
  });

  test(`${name}: a light client begins at a trusted header with the state before it`, () => {
    const { hash, header, state } = chain[7]!;
    const before = chain[6]!.state;
    assert.deepEqual(beginAt(known, fakeCrypto, hash, { header, before }), { hash, header, state });
    assert.equal(typeof beginAt(known, fakeCrypto, "another", { header, before }), "string");
    const other = { header, before: chain[5]!.state };
    assert.equal(typeof beginAt(known, fakeCrypto, hash, other), "string");
  });

  test(`${name}: new nodes continue from a checkpoint`, () => {
    const { block, state, updates } = tree.chain(7, 7)[0]!;
    const later = run((self) => create(self, { block, state, updates }));
    for (const node of NODES) {
      later.request(node, { type: "clock", unixMs: 1000 * block.timestamp }, () => {});
    }
    while (later.process("b")!.head.height < 10) later.runFor(1);
    assert.equal(later.process("b")!.tree.root.block.height, 7);
  });
}
