import assert from "node:assert/strict";
import { test } from "node:test";

import { Simulation } from "@quorate/lab";

import { authorityGenesis, ProofOfAuthority } from "./authority/proof-of-authority.ts";
import type { EngineRequest, EngineVocabulary } from "./engine.ts";
import { fakeCrypto, fakeSigner } from "./fake-crypto.ts";

type Output = EngineVocabulary["Output"];
type Note = EngineVocabulary["Note"];

/** Starts signers with the given clocks. @param isValid - Whether the execution layer of a node accepts a block. */
function start(
  clocks: Readonly<Record<string, number>>,
  isValid: (node: string, output: Extract<Output, { readonly type: "validate" }>) => boolean,
  onNote: (node: string, note: Note) => void = () => {},
): Simulation<EngineVocabulary, ProofOfAuthority> {
  const nodes = Object.keys(clocks);
  const genesis = authorityGenesis(fakeCrypto, nodes, { timestamp: 0, payload: new Uint8Array() });
  const simulation = new Simulation<EngineVocabulary, ProofOfAuthority>({
    seed: 1,
    nodes,
    create: (self) => {
      const peers = nodes.filter((node) => node !== self);
      const signer = fakeSigner(self);
      return new ProofOfAuthority({ crypto: fakeCrypto, signer, genesis, peers });
    },
    onNote,
    onOutput: (node, output) => {
      if (output.type === "build") {
        const { parent, timestamp } = output;
        ask(node, { type: "built", parent, timestamp, payload: new Uint8Array() });
      }
      if (output.type !== "validate") return;
      ask(node, { type: "verdict", hash: output.hash, isValid: isValid(node, output) });
    },
  });
  const ask = (node: string, request: EngineRequest) => simulation.request(node, request, () => {});
  for (const [node, unixMs] of Object.entries(clocks)) ask(node, { type: "clock", unixMs });
  return simulation;
}

test("a peer that sends invalid blocks is ignored after the fifth", () => {
  let refused = 0;
  const banned: string[] = [];
  const simulation = start(
    { a: 0, b: 0, c: 0 },
    (node, { block }) => {
      // All other nodes reject the blocks of b.
      const isValid = node === "b" || block.proposer !== "b";
      if (!isValid && node === "a") refused++;
      return isValid;
    },
    (node, note) => {
      if (note.type === "banned" && node === "a") banned.push(note.peer);
    },
  );
  simulation.runFor(60_000);
  assert.deepEqual([refused, banned], [5, ["b"]]);
});

test("one clock that is ahead does not delay the other signers", () => {
  const simulation = start({ a: 10_000, b: 0, c: 0 }, () => true);
  simulation.runFor(60_000);
  assert.ok(simulation.process("b")!.head.height > 45);
});

test("a node that lacks several batches of blocks reports the heights between which it catches up", () => {
  const simulation = start({ a: 0, b: 0, c: 0 }, () => true);
  simulation.runFor(5000);
  assert.equal(simulation.process("c")!.catchUp, undefined);
  simulation.crash("c");
  simulation.runFor(400_000);
  const { height } = simulation.process("a")!.head;
  simulation.start("c");
  simulation.request("c", { type: "clock", unixMs: 405_000 }, () => {});
  simulation.runFor(10_000);
  const { catchUp, head } = simulation.process("c")!;
  assert.ok(catchUp !== undefined && catchUp.from <= 5, "it began at its own head");
  assert.ok(catchUp.to >= height && catchUp.to <= head.height, "it has reached that of its peer");
});

test("a signer that abstains follows the chain, but signs no block of it", () => {
  const proposers = new Set<string>();
  const simulation = start({ a: 0, b: 0, c: 0 }, (_node, { block }) => {
    proposers.add(block.proposer);
    return true;
  });
  simulation.request("c", { type: "abstain", isAbstaining: true }, () => {});
  simulation.runFor(20_000);
  assert.deepEqual([...proposers].toSorted(), ["a", "b"]);
  assert.ok(simulation.process("c")!.head.height > 3);
});
