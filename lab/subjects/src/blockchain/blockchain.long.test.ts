import assert from "node:assert/strict";
import { test } from "node:test";

import { decodeRun, encodeRun, play, runOfSeed, type Subject } from "@quorate/lab";

import { testInvariants, testPlantedBugs } from "../trials.fixture.ts";
import { proofOfAuthority } from "./authority.ts";
import { bft } from "./bft.ts";
import { chainDownload } from "./newcomer.fixture.ts";
import { proofOfStake } from "./stake.ts";
import { proofOfWork } from "./work.ts";

for (const subject of [proofOfAuthority, proofOfStake, proofOfWork, bft]) {
  testInvariants(subject, 40);
  testPlantedBugs(subject, { "ignores-locks": 9 });
}

testInvariants(chainDownload, 200);
testPlantedBugs(chainDownload);

test("bft: validators and followers agree after faults, although some followers are Byzantine", () => {
  for (let seed = 1; seed <= 5; seed++) {
    const run = runOfSeed(bft, seed, { given: { followers: 5, lying: 2 } });
    assert.equal(play(bft, run).finding, undefined, encodeRun(run, bft));
  }
});

/** An eclipse attack: n4 can reach only the attacker, n1, until the faults end. */
const ECLIPSE = ["n2", "n3"].flatMap((node) => [`500.sever.${node}.n4`, `500.sever.n4.${node}`]).join("~");

const attacks: readonly (readonly [Subject, string])[] = [
  [proofOfStake, "faulty=1"],
  [proofOfWork, "selfish=1"],
];
for (const [subject, attack] of attacks) {
  test(`${subject.name}: a node that only reaches the attacker agrees with the others later`, () => {
    for (let seed = 1; seed <= 10; seed++) {
      const text = `${subject.name}@1,nodes=4,${attack},seed=${seed},scenario=calm,do=${ECLIPSE}`;
      assert.equal(play(subject, decodeRun(text, subject)).finding, undefined, text);
    }
  });
}

for (const subject of [proofOfAuthority, proofOfStake, proofOfWork] as readonly Subject[]) {
  test(`${subject.name}: followers agree with the others after faults, although some withhold blocks`, () => {
    for (let seed = 1; seed <= 5; seed++) {
      const run = runOfSeed(subject, seed, { given: { followers: 10, withholding: 3 } });
      assert.equal(play(subject, run).finding, undefined, encodeRun(run, subject));
    }
  });
}
