/** Searches for planted bugs with the model checker instead of random runs. */

import type { Raft, RaftConfig } from "@quorate/consensus/raft";
import { invariant, type Vocabulary } from "@quorate/kernel";
import type { Bug } from "@quorate/lab";
import type { Progress, Verdict } from "@quorate/lab/checker";

import type { Planted } from "../log/planted.ts";
import { CLIENT_INVARIANTS } from "../log/client-invariants.ts";
import { cellBugs } from "../locks/bugs.ts";
import { paxosBugs } from "../paxos/bugs.ts";
import { raftBugs } from "../raft/bugs.ts";
import { zabBugs } from "../zab/bugs.ts";
import { PAXOS_MODELS, RAFT_MODELS, ZAB_MODELS } from "./catalogue.ts";
import type { RunOptions } from "./checkable.ts";
import { LOCK_MODELS } from "./lock-rows.ts";
import type { LogRow } from "./log-rows.ts";
import { type GuidedSearch, RAFT_GUIDED, searchGuided } from "./raft-guided.ts";

export interface PlantedVerdict {
  readonly bug: string;
  /** The model that found the bug, or the last one that was searched. */
  readonly model: string;
  /** Total number of states in all models that were searched. */
  readonly states: number;
  readonly verdict: Verdict<Vocabulary>;
}

export interface FindOptions {
  /** Maximum number of states to search in each model. */
  readonly maxStates?: number | undefined;
  /** Called from time to time with the progress of the search. */
  readonly onProgress?: (model: string, progress: Progress) => void;
}

/** A model that can be checked with a faulty variant of the protocol's class. */
interface TargetModel<C, P> {
  readonly name: string;
  /** The bug that this model targets, if any. */
  readonly bug?: string;
  search(make: (config: C) => P, options: RunOptions): Verdict<Vocabulary>;
}

/** Models in which the bugs of a protocol can be planted. */
interface PlantableProtocol {
  readonly bugs: readonly Bug[];
  search(bug: string, options: FindOptions): PlantedVerdict;
}

/** The properties that no model checks: liveness, and the invariants about clients' responses. */
const UNCHECKED: ReadonlySet<string> = new Set(["liveness", ...CLIENT_INVARIANTS.map(({ name }) => name)]);

/** Every model is first searched up to this many states, since most bugs need few steps. */
const SHALLOW = 40_000;
/** The default limit on states for the second, deeper search of each model. */
const MAX_STATES = 2_000_000;

const PROTOCOLS: ReadonlyMap<string, PlantableProtocol> = new Map([
  ["raft", plantableProtocol(raftBugs, [...RAFT_GUIDED.map(guidedModel), ...RAFT_MODELS.map(targetModel)])],
  ["paxos", plantableProtocol(paxosBugs, PAXOS_MODELS.map(targetModel))],
  ["zab", plantableProtocol(zabBugs, ZAB_MODELS.map(targetModel))],
  ["chubby", plantableProtocol(cellBugs, LOCK_MODELS.map(targetModel))],
]);

/** The names of the protocols whose bugs can be planted into models. */
export const PLANTABLE: readonly string[] = [...PROTOCOLS.keys()];

/** Names of the bugs of a protocol that {@link findPlanted} can search for. */
export function plantedOf(protocol: string): readonly string[] {
  const bugs = PROTOCOLS.get(protocol)?.bugs ?? [];
  return bugs.filter(({ breaks }) => breaks.some(isChecked)).map(({ name }) => name);
}

/** Names of the planted bugs of a protocol that no model can find, since none checks the property that they break. */
export function undetectableBugs(protocol: string): readonly string[] {
  const bugs = PROTOCOLS.get(protocol)?.bugs ?? [];
  return bugs.filter(({ breaks }) => !breaks.some(isChecked)).map(({ name }) => name);
}

function isChecked(claim: string): boolean {
  return !UNCHECKED.has(claim);
}

/**
 * Looks for a planted bug in every model of its protocol, starting with those that target it.
 *
 * @throws RangeError if there is no such bug, or if no model can find it.
 */
export function findPlanted(protocol: string, bug: string, options: FindOptions = {}): PlantedVerdict {
  const plantable = PROTOCOLS.get(protocol);
  if (plantable === undefined || !plantedOf(protocol).includes(bug)) {
    throw new RangeError(`no model of ${protocol} can find the bug ${bug}`);
  }
  return plantable.search(bug, options);
}

function guidedModel(search: GuidedSearch): TargetModel<RaftConfig, Raft> {
  const { name, bug } = search;
  return { name, bug, search: (make, options) => searchGuided(search, options, make) };
}

function targetModel<P, C>(row: Pick<LogRow<P, C>, "model" | "plant">): TargetModel<C, P> {
  return { name: row.model, search: (make, options) => row.plant(make, options) };
}

function plantableProtocol<C, P>(
  bugs: readonly Planted<C, P>[],
  models: readonly TargetModel<C, P>[],
): PlantableProtocol {
  return {
    bugs: bugs.map(({ bug }) => bug),
    search(name, options) {
      const planted = bugs.find(({ bug }) => bug.name === name);
      invariant(planted !== undefined, "only known bugs can be planted");
      return searchModels(models, planted, options);
    },
  };
}

function searchModels<C, P>(
  models: readonly TargetModel<C, P>[],
  planted: Planted<C, P>,
  { maxStates = MAX_STATES, onProgress }: FindOptions,
): PlantedVerdict {
  const bug = planted.bug.name;
  const make = (config: C): P => planted.make(config);
  let left = models.toSorted((a, b) => Number(b.bug === bug) - Number(a.bug === bug));
  let states = 0;
  let last: PlantedVerdict | undefined;
  for (const most of [Math.min(SHALLOW, maxStates), maxStates]) {
    const stopped: typeof left = [];
    for (const model of left) {
      const verdict = model.search(make, {
        maxStates: model.bug === bug ? maxStates : most,
        onProgress: (progress) => onProgress?.(model.name, progress),
      });
      states += verdict.states;
      last = { bug, model: model.name, states, verdict };
      if (verdict.violation !== undefined) return last;
      if (verdict.coverage === "stopped" && most < maxStates) stopped.push(model);
    }
    left = stopped;
  }
  invariant(last !== undefined, "every protocol has models");
  return last;
}
