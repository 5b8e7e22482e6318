import assert from "node:assert/strict";
import { test } from "node:test";

import { decodeRun, play, type Spectator } from "@quorate/lab";

import { testInvariants, testPlantedBugs } from "../trials.fixture.ts";
import { crdtText, type TextReplica } from "./subject.ts";

testInvariants(crdtText, 6);
testPlantedBugs(crdtText);

/** The text of each replica after these actions. */
function textsAfter(...actions: readonly string[]): readonly string[] {
  const replicas: TextReplica[] = [];
  const spectator: Spectator = { started: (_node, replica) => replicas.push(replica as unknown as TextReplica) };
  const run = decodeRun(`crdt-text@1,nodes=2,until=900,do=${actions.join("~")}`, crdtText);
  play(crdtText, run, { spectator });
  return replicas.map(({ text }) => text.toString());
}

test("an edit keeps its place if an update has arrived before it", () => {
  const texts = textsAfter("1.ask.n1.1.0.0.0.ad", "50.ask.n2.2.0.0.0.-", "99.ask.n1.3.1.0.1.b");
  assert.deepEqual(texts, [" ab", " ab"]);
});

test("a run whose `ask` action is not a valid edit is rejected", () => {
  for (const words of ["x", "1.2", "1.2.3.a.b"]) {
    assert.throws(() => textsAfter(`1.ask.n1.1.${words}`), /RunError: .* is no edit/);
  }
});
