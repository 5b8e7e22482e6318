/** The models of the lock service for `quorate check`. */

import type { Vocabulary } from "@quorate/kernel";
import { check, type Verdict } from "@quorate/lab/checker";

import type { CellClasses } from "../locks/bugs.ts";
import type { Operation } from "../locks/vocabulary.ts";
import type { CheckableModel, RunOptions, Settings } from "./checkable.ts";
import { lockModel, type LockParameters, type Operations, preparedBy } from "./locks.ts";

/** A model of the lock service. `plant` checks it with classes that have a planted bug. */
export interface LockRow extends CheckableModel {
  plant(make: (config: void) => Partial<CellClasses>, options: RunOptions): Verdict<Vocabulary>;
}

const USUAL = { ticks: 0, elections: 0, renewals: 0, retries: 0, inFlight: 0, oneRequest: 0 };

const read: Operation = { type: "read", path: "/a" };
const write: Operation = { type: "write", path: "/a" };
const close: Operation = { type: "close", path: "/a" };
const lock: Operation = { type: "lock", path: "/lock" };
const remove: Operation = { type: "remove", path: "/lock" };

/**
 * Defines a model of the lock service.
 * @param before - Operations that clients perform before the search begins.
 */
function row(
  model: string,
  summary: string,
  own: Partial<typeof USUAL>,
  marks: LockParameters["marks"],
  operations: Operations,
  before: Operations = [],
): LockRow {
  const settings = { ...USUAL, ...own };
  const search = (values: Settings, options: RunOptions, planted?: Partial<CellClasses>) => {
    const parameters = { ...USUAL, ...values, marks, before, operations };
    const made = lockModel(parameters, planted);
    return check(made, { ...options, from: preparedBy(made, parameters) });
  };
  return {
    protocol: "chubby",
    model,
    summary,
    settings,
    run: (values, options) => search(values, options),
    plant: (make, options) => search(settings, options, make()),
  };
}

export const LOCK_MODELS: readonly LockRow[] = [
  row(
    "caches",
    "a cached file is up to date while another client writes it",
    {},
    ["cached", "stale"],
    [[read, read], [write]],
  ),
  row("removal", "a client has its lock while another one deletes the file", {}, ["held"], [[lock], [remove, lock]]),
  row(
    "handles",
    "a closed handle stays closed while an earlier copy of its open is in flight",
    { retries: 1 },
    [],
    [[write, close]],
  ),
  row(
    "requests",
    "a lock that is asked for with its open is held once, or not at all if the client gives up",
    { retries: 1, oneRequest: 1 },
    ["held"],
    [[lock], [lock]],
  ),
  row(
    "leases",
    "a client with a lease has its session and its lock, while clocks drift",
    { ticks: 2 },
    ["jeopardy", "held"],
    [[], [lock]],
    [[lock]],
  ),
  row(
    "failover",
    "a cached file is up to date after another server has become the master",
    { elections: 1, renewals: 1 },
    ["failover"],
    [[write]],
    [[write, read]],
  ),
  row(
    "takeover",
    "a client with a lease has its session and its lock, whichever server is the master",
    { elections: 1, ticks: 3 },
    ["failover", "expired"],
    [[]],
    [[lock]],
  ),
];
