import { test } from "node:test";

import { type Invariant, InvariantChecker } from "@quorate/kernel";

import { play, type SimulatedLog } from "../faults.fixture.ts";
import { type Hierarchy, isWeightless } from "../membership/hierarchy.ts";
import { zabDefaults } from "./config.ts";
import { zabInvariants } from "./invariants.ts";
import type { ZabVocabulary } from "./messages.ts";
import { Zab } from "./zab.ts";

const SEEDS = Number(process.env["QUORATE_SEEDS"] ?? 16);

/** Groups with the weight of each voter: three voters for even seeds, five for odd ones. */
const LAYOUTS = [
  "a3 b1 c1",
  "a1 b1 c1, d1, e1",
  "a1 b1 c0",
  "a3 b2 c1 d1 e0",
  "a1, b2 c1",
  "a1, b1, c1, d0 e0",
  "a0 b0, c1",
  "a5 b1 c1 d1 e1",
];

function hierarchyOf(seed: number): Hierarchy {
  return LAYOUTS[seed % LAYOUTS.length]!.split(", ").map((group) =>
    group.split(" ").map((word) => ({ node: word[0]!, weight: Number(word[1]) })),
  );
}

const leaderHasWeight: Invariant<Zab> = {
  name: "weight",
  sentence: "a voter of weight 0 does not lead",
  check: (node, { role, hierarchy }) =>
    role === "leader" && isWeightless(hierarchy, node) ? `${node} leads` : undefined,
};

const zab: SimulatedLog<ZabVocabulary, Zab> = {
  create: (seed, voters) =>
    new Zab({ ...zabDefaults({ voters, learners: ["l"] }), hierarchy: hierarchyOf(seed), leaseReads: seed % 3 === 0 }),
  learner: "l",
  checker: (recovered) => {
    const ofAll = new InvariantChecker([...zabInvariants(), leaderHasWeight]);
    // An observer receives committed entries only, so zab-B14 does not hold for its disk.
    const ofDisks = new InvariantChecker(zabInvariants(), recovered);
    return { check: (nodes) => ofAll.check(nodes) ?? ofDisks.check(nodes.filter(([id]) => id !== "l")) };
  },
  dataAt: ({ log }, index) => log.at(index).data,
};

for (let seed = 1; seed <= SEEDS; seed++) {
  test(`hierarchical quorums survive lost messages, crashes and partitions (seed ${seed})`, () => {
    play(zab, seed);
  });
}
