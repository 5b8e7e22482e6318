import assert from "node:assert/strict";
import { test } from "node:test";

import { Simulation } from "@quorate/lab";

import type { EngineRequest, EngineVocabulary } from "../engine.ts";
import { fakeCrypto as crypto, fakeSigner } from "../fake-crypto.ts";
import { type AuthorityConfig, authorityGenesis, ProofOfAuthority } from "./proof-of-authority.ts";

const NODES = ["a", "b", "c"];
const FIRST = { timestamp: 0, payload: new Uint8Array() };

/** Starts three signers whose execution layer builds empty blocks. */
function start(config: Partial<AuthorityConfig>) {
  const genesis = authorityGenesis(crypto, NODES, FIRST);
  const ask = (node: string, request: EngineRequest) => simulation.request(node, request, () => {});
  const simulation = new Simulation<EngineVocabulary, ProofOfAuthority>({
    seed: 1,
    nodes: NODES,
    create: (self) => {
      const peers = NODES.filter((node) => node !== self);
      return new ProofOfAuthority({ crypto, signer: fakeSigner(self), genesis, peers, ...config });
    },
    onOutput: (node, output) => {
      if (output.type === "validate") ask(node, { type: "verdict", hash: output.hash, isValid: true });
      if (output.type !== "build") return;
      ask(node, { type: "built", parent: output.parent, timestamp: output.timestamp, payload: FIRST.payload });
    },
  });
  for (const node of NODES) ask(node, { type: "clock", unixMs: 0 });
  const after = (ms: number): ProofOfAuthority => {
    simulation.runFor(ms);
    return simulation.process("a")!;
  };
  return { ask, after };
}

test("signers keep the block period", () => {
  assert.equal(start({ periodMs: 5000 }).after(52_000).head.height, 10);
});

test("idle signers wait for the long period, unless a transaction or a vote needs a block", () => {
  const { ask, after } = start({ emptyPeriodMs: 100_000 });
  assert.equal(after(250_000).head.height, 2);
  // This signer has signed the last block, so it has to wake another one.
  ask("c", { type: "wanted", height: 3 });
  assert.equal(after(3_000).head.height, 3);
  for (const node of ["a", "b"]) ask(node, { type: "vote", candidate: "d", authorize: true });
  const { validators, head } = after(20_000);
  assert.equal(validators.length, 4);
  assert.deepEqual(after(50_000).head, head);
});
