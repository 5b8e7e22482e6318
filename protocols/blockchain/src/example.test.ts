import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";

import { Simulation } from "@quorate/lab";

import {
  authorityGenesis,
  type EngineRequest,
  type EngineVocabulary,
  fakeCrypto,
  fakeSigner,
  ProofOfAuthority,
} from "./index.ts";

test("the nodes of the README's example have one chain", () => {
  // region: chain
  const nodes = ["a", "b", "c"];
  const genesis = authorityGenesis(fakeCrypto, nodes, { timestamp: 0, payload: new Uint8Array() });
  const simulation = new Simulation<EngineVocabulary, ProofOfAuthority>({
    seed: 1,
    nodes,
    create: (self) =>
      new ProofOfAuthority({
        crypto: fakeCrypto,
        signer: fakeSigner(self),
        genesis,
        peers: nodes.filter((node) => node !== self),
      }),
    onOutput(node, output) {
      // This execution layer accepts everything, and builds empty payloads.
      if (output.type === "build") {
        const { parent, timestamp } = output;
        ask(node, { type: "built", parent, timestamp, payload: new Uint8Array() });
      }
      if (output.type === "validate") ask(node, { type: "verdict", hash: output.hash, isValid: true });
    },
  });
  const ask = (node: string, request: EngineRequest) => simulation.request(node, request, () => {});
  for (const node of nodes) ask(node, { type: "clock", unixMs: 0 });
  simulation.runFor(10_500);
  const heads = nodes.map((node) => simulation.process(node)!.head);
  assert.equal(heads[0]!.height, 10);
  assert.deepEqual(heads[1], heads[0]);
  // endregion
});

test("the README contains this code", () => {
  const root = new URL("../../../", import.meta.url);
  const read = (path: string): string => readFileSync(new URL(path, root), "utf8");
  const [, region] = /\/\/ region: chain\n([^]*?)\n {2}\/\/ endregion/.exec(
    read("protocols/blockchain/src/example.test.ts"),
  )!;
  const [, block] = /```ts\n([^]*?)\n```/.exec(read("protocols/blockchain/README.md"))!;
  assert.equal(block, region!.replaceAll(/^ {2}/gm, ""));
});
