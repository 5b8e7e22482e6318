import assert from "node:assert/strict";
import { test } from "node:test";

import { Simulation } from "@quorate/lab";

import type { EngineRequest, EngineVocabulary } from "../engine.ts";
import { fakeCrypto, fakeSigner } from "../fake-crypto.ts";
import { ProofOfWork, workGenesis } from "./proof-of-work.ts";
import { BITCOIN } from "./targets.ts";

test("a miner that abstains begins no block, drops the nonce for an earlier one, and mines when it resumes", () => {
  const genesis = workGenesis(fakeCrypto, BITCOIN.limitBits, { timestamp: 0, payload: new Uint8Array() });
  const config = { crypto: fakeCrypto, signer: fakeSigner("a"), genesis, peers: [], difficulty: BITCOIN };
  const nonces: EngineRequest[] = [];
  const simulation = new Simulation<EngineVocabulary, ProofOfWork>({
    seed: 1,
    nodes: ["a"],
    create: () => new ProofOfWork({ ...config, work: () => 0n }),
    onOutput: (_node, output) => {
      if (output.type === "mine") nonces.push({ type: "mined", header: output.header, nonce: 1 });
      if (output.type === "validate") send({ type: "verdict", hash: output.hash, isValid: true });
      if (output.type !== "build") return;
      send({ type: "built", parent: output.parent, timestamp: output.timestamp, payload: new Uint8Array() });
    },
  });
  const send = (request: EngineRequest): void => void simulation.request("a", request, () => {});
  /** Returns the chain's height after a request, and the number of searches for a nonce that have begun so far. */
  const after = (request: EngineRequest): readonly number[] => {
    send(request);
    simulation.runFor(1000);
    return [simulation.process("a")!.head.height, nonces.length];
  };
  after({ type: "abstain", isAbstaining: true });
  after({ type: "clock", unixMs: 1000 });
  assert.deepEqual(after({ type: "propose" }), [0, 0]);
  assert.deepEqual(after({ type: "abstain", isAbstaining: false }), [0, 1]);
  after({ type: "abstain", isAbstaining: true });
  assert.deepEqual(after(nonces[0]!), [0, 1]);
  after({ type: "abstain", isAbstaining: false });
  assert.equal(after(nonces.at(-1)!)[0], 1);
});
