/**
 * Models whose numbers of states have been published. If our model checker gets the same numbers, it misses no state
 * and counts none twice.
 *
 * For two-phase commit, TLC and Spin agree on the numbers. With symmetry reduction, the numbers count orbits (classes
 * of symmetric states), which TLC reports for five and seven resource managers. An often cited example sorts nodes by
 * their own states alone, which gives 665 for five and depends on the order of the search.
 *
 * For Paxos, the number for two clients comes from the test of Stateright's example.
 */

import type { Vocabulary } from "@quorate/kernel";

import { check, type CheckOptions, type Verdict } from "../checker/index.ts";
import { paxos } from "./paxos.ts";
import { twoPhaseCommit } from "./two-phase-commit.ts";

export interface Publication {
  readonly model: string;
  readonly parameters: Readonly<Record<string, number | boolean>>;
  /** The published number of states. */
  readonly published: number;
  /** Runs the search and returns its result. */
  count(options?: Pick<CheckOptions<Vocabulary>, "onProgress">): Verdict<Vocabulary>;
}

export const PUBLICATIONS: readonly Publication[] = [
  ...[
    [3, 288, 80],
    [5, 8_832, 314],
    [7, 296_448, 920],
  ].flatMap(([resourceManagers, states, orbits]) => [
    twoPhase(resourceManagers!, false, states!),
    twoPhase(resourceManagers!, true, orbits!),
  ]),
  synod(1, 265),
  synod(2, 16_668),
];

function twoPhase(resourceManagers: number, symmetry: boolean, published: number): Publication {
  return {
    model: "two-phase-commit",
    parameters: { resourceManagers, symmetry },
    published,
    count: (options) => check(twoPhaseCommit(resourceManagers), { ...options, reduce: symmetry }),
  };
}

function synod(clients: number, published: number): Publication {
  return {
    model: "single-decree-paxos",
    parameters: { servers: 3, clients },
    published,
    count: (options) => check(paxos(clients), options),
  };
}
