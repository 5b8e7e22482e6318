import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";

import { Simulation } from "@quorate/lab";

import { type CommitRequest, type CommitVocabulary, TwoPhaseCommit } from "./index.ts";

test("the example of the README commits", () => {
  // region: transfer
  const simulation = new Simulation<CommitVocabulary, TwoPhaseCommit>({
    seed: 1,
    nodes: ["bank", "shop"],
    create: () => new TwoPhaseCommit(),
    onOutput(node, output) {
      // This resource votes yes, and applies outcomes at once.
      const { tx } = output;
      const answer = output.type === "prepare" ? { type: "vote", tx, vote: "yes" } : { type: "applied", tx };
      simulation.request(node, answer as CommitRequest, () => {});
    },
  });
  let outcome = "";
  simulation.request("bank", { type: "begin" }, (begun) => {
    if (begun.type !== "begun") return;
    const participants = ["bank", "shop"];
    simulation.request("bank", { type: "commit", tx: begun.tx, participants }, (ended) => {
      if (ended.type === "outcome") outcome = ended.outcome;
    });
  });
  simulation.runFor(1000);
  assert.equal(outcome, "committed");
  // endregion
});

test("the README contains this code", () => {
  const root = new URL("../../../", import.meta.url);
  const read = (path: string): string => readFileSync(new URL(path, root), "utf8");
  const [, region] = /\/\/ region: transfer\n([^]*?)\n {2}\/\/ endregion/.exec(
    read("protocols/commit/src/example.test.ts"),
  )!;
  const [, block] = /```ts\n([^]*?)\n```/.exec(read("protocols/commit/README.md"))!;
  assert.equal(block, region!.replaceAll(/^ {2}/gm, ""));
});
