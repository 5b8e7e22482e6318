/**
 * Sets up the engines for the conformance suite, and defines the tests that run it. `QUORATE_SEEDS` sets the number of
 * seeds.
 */

import { test } from "node:test";

import { InvariantChecker, type NodeId, Random } from "@quorate/kernel";
import { Simulation } from "@quorate/lab";

import type { LogVocabulary } from "../log/ordered-log.ts";
import { paxosInvariants } from "../paxos/multi/invariants.ts";
import { type MultiPaxosConfig, multiPaxosDefaults } from "../paxos/multi/config.ts";
import type { MultiPaxosVocabulary } from "../paxos/multi/messages.ts";
import { MultiPaxos } from "../paxos/multi/multi-paxos.ts";
import { raftInvariants } from "../raft/invariants.ts";
import { leaderDefaults, type LeaderSettings } from "../leader/settings.ts";
import type { RaftVocabulary } from "../raft/messages.ts";
import { Raft } from "../raft/raft.ts";
import type { Replica } from "../replica/replica.ts";
import type { ReplicaVocabulary } from "../replica/messages.ts";
import { zabInvariants } from "../zab/invariants.ts";
import { type ZabConfig, zabDefaults } from "../zab/config.ts";
import type { ZabVocabulary } from "../zab/messages.ts";
import { Zab } from "../zab/zab.ts";
import {
  type InvariantCheck,
  compare,
  conformance,
  type ComparedEngine,
  comparedEngine,
  type Engine,
  type MakeSimulation,
  workload,
} from "./index.ts";

/** Returns how many seeds to run, starting at seed 1. `QUORATE_SEEDS` overrides the `usual` number. */
function seedsOf(usual: number): number {
  return Number(process.env["QUORATE_SEEDS"] ?? usual);
}

function simulate<L extends LogVocabulary>(): MakeSimulation<L> {
  return (options) => new Simulation<ReplicaVocabulary<L, number>, Replica<L, number>>(options);
}

/** Adapts an engine's checker for the suite, which sees only the common interface of logs. */
function checkerOf<L extends LogVocabulary>(checker: {
  check(nodes: readonly (readonly [NodeId, never])[]): string | undefined;
}): InvariantCheck<L> {
  // The cast is safe: the checker and all of these logs come from the same engine.
  return { check: (nodes) => checker.check(nodes as readonly (readonly [NodeId, never])[]) };
}

export function raftEngine(name: string, settings: Partial<LeaderSettings> = {}): Engine<RaftVocabulary> {
  return {
    name,
    create: (_id, founding) => new Raft({ ...leaderDefaults(founding), ...settings }),
    checker: () => checkerOf(new InvariantChecker(raftInvariants())),
    recoveryMs: 10_000,
    needsLinks: "clique",
  };
}

export function paxosEngine(name: string, settings: Partial<MultiPaxosConfig> = {}): Engine<MultiPaxosVocabulary> {
  return {
    name,
    create: (_id, founding) => new MultiPaxos({ ...multiPaxosDefaults(founding), ...settings }),
    checker: () => checkerOf(new InvariantChecker(paxosInvariants())),
    recoveryMs: 10_000,
    needsLinks: "star",
  };
}

export function zabEngine(name: string, settings: Partial<ZabConfig> = {}): Engine<ZabVocabulary> {
  return {
    name,
    create: (_id, founding) => new Zab({ ...zabDefaults(founding), ...settings }),
    checker: () => checkerOf(new InvariantChecker(zabInvariants())),
    recoveryMs: 10_000,
    needsLinks: "clique",
  };
}

/** Runs every scenario of the suite on an engine, with the settings of each seed. */
export function playSuite<L extends LogVocabulary>(name: string, engineOf: (seed: number) => Engine<L>): void {
  for (const scenario of conformance) {
    for (let seed = 1; seed <= seedsOf(scenario.seeds); seed++) {
      test(`${name}: ${scenario.name} (seed ${seed})`, () => {
        scenario.play(engineOf(seed), simulate(), seed);
      });
    }
  }
}

export function comparedEngineOf<L extends LogVocabulary>(engine: Engine<L>): ComparedEngine {
  return comparedEngine(engine, simulate());
}

/** Defines tests that a client gets the same responses from each of the engines. */
export function compareAll(names: string, engines: readonly ComparedEngine[]): void {
  for (let seed = 1; seed <= seedsOf(5); seed++) {
    test(`${names} give a client the same responses (seed ${seed})`, () => {
      const random = new Random(seed);
      compare(
        engines,
        workload(seed, (below) => random.below(below)),
      );
    });
  }
}
