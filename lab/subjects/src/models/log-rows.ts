/**
 * Defines models of replicated logs from their settings. It also has the membership changes with which every engine is
 * checked.
 */

import type { LogVocabulary, OrderedLog } from "@quorate/consensus";
import type { Vocabulary } from "@quorate/kernel";
import { type Action, check, type Verdict } from "@quorate/lab/checker";

import type { CheckableModel, RunOptions, Settings } from "./checkable.ts";
import { firstLeader, type LogModel, type LogParameters } from "./log.ts";

/** A model of one engine's log. `plant` checks it with a variant of the class that has a planted bug. */
export interface LogRow<P, C> extends CheckableModel {
  plant(make: (config: C) => P, options: RunOptions): Verdict<Vocabulary>;
}

const USUAL: Settings = {
  nodes: 3,
  elections: 2,
  heartbeats: 0,
  quorumChecks: 0,
  proposals: 0,
  crashes: 0,
  duplicates: 0,
  terms: 2,
  inFlight: 0,
  slowDisk: 0,
  electionsOnly: 0,
  // Selects the state in which the search begins. With 0, all nodes have just started, and with 1, a leader has been
  // elected. Each engine defines what higher values mean.
  led: 1,
};

/** Timers that only some engines have. The setting with the same name limits how often each fires. */
const OWN_TIMERS = ["finalize", "stand", "transfer"] as const;

/** Steps that lead to the state at which a search begins. */
export type Opening<L extends LogVocabulary, P extends OrderedLog<L>> = (model: LogModel<L, P>) => readonly Action<L>[];

/** A membership change in which a group of one voter grows to two. */
export const GROWING = {
  summary: "a second voter joins while entries of the first are uncommitted, and one of them crashes",
  settings: { nodes: 2, voters: 1, joins: 1, askers: 1, proposals: 1, crashes: 1, slowDisk: 1, inFlight: 3 },
} as const;

/** A membership change in which the old and the new configuration have no member in common. */
export const REPLACING = {
  summary: "the only voter is replaced by another, and committed entries of both survive",
  settings: {
    nodes: 2,
    voters: 1,
    joins: 1,
    leaves: 1,
    proposals: 1,
    elections: 1,
    crashes: 1,
    slowDisk: 1,
    inFlight: 3,
  },
} as const;

/** A membership change in which one of two voters is replaced. */
export const EXCHANGING = {
  summary: "one of two voters is replaced, and each leader has all committed entries",
  settings: { voters: 2, joins: 1, leaves: 1, crashes: 1, inFlight: 4 },
} as const;

/**
 * Returns a function that defines models of one engine.
 * @param openings - The ways to reach the search's first state. The `led` setting selects one, counting from 1.
 */
export function logRows<L extends LogVocabulary, P extends OrderedLog<L>, C>(
  protocol: string,
  modelOf: (parameters: LogParameters, make?: (config: C) => P) => LogModel<L, P>,
  openings: readonly Opening<L, P>[] = [firstLeader],
): (model: string, summary: string, own: Settings) => LogRow<P, C> {
  return (model, summary, own) => {
    const settings = { ...USUAL, ...own };
    const search = (values: Settings, options: RunOptions, make?: (config: C) => P): Verdict<Vocabulary> => {
      const made = modelOf(parametersOf(values), make);
      const { led = 0 } = values;
      if (led === 0) return check(made, options);
      const opening = openings[led - 1];
      if (opening === undefined) throw new RangeError(`led is ${led}, but the largest value is ${openings.length}`);
      return check(made, { ...options, from: opening(made) });
    };
    return {
      protocol,
      model,
      summary,
      settings,
      run: (values, options) => search(values, options),
      plant: (make, options) => search(settings, options, make),
    };
  };
}

function parametersOf(values: Settings): LogParameters {
  const value = (name: string): number => values[name] ?? USUAL[name] ?? 0;
  const nodes = value("nodes");
  const first = (count: number): string[] => Array.from({ length: count }, (_, i) => `n${i + 1}`);
  const { voters, candidates, askers, slowNodes } = values;
  return {
    nodes,
    ...(voters === undefined ? {} : { voters }),
    ...(candidates === undefined ? {} : { candidates }),
    elections: value("elections"),
    heartbeats: value("heartbeats"),
    quorumChecks: value("quorumChecks"),
    timers: Object.fromEntries(
      OWN_TIMERS.filter((timer) => values[timer] !== undefined).map((timer) => [timer, value(timer)]),
    ),
    proposals: value("proposals"),
    joins: value("joins"),
    leaves: value("leaves"),
    ...(askers === undefined ? {} : { proposers: first(askers) }),
    crashes: value("crashes"),
    duplicates: value("duplicates"),
    terms: value("terms"),
    inFlight: value("inFlight"),
    electionsOnly: value("electionsOnly") !== 0,
    slowDisk: slowNodes === undefined ? value("slowDisk") !== 0 : first(slowNodes),
  };
}
