/** The state machine that an application passes to `replicate`, and helpers that run its functions. */

import { QuorateError } from "@quorate/calls";
import { checkOptionNames, checkWholeNumber, jsonCopy, messageOf } from "@quorate/kernel";

import { types } from "node:util";

import { createDraft } from "./json/draft.ts";
import { toJson } from "./json/stored.ts";
import type { Root } from "./edit-machine.ts";

/**
 * A state machine to replicate. Its state, commands and results may contain only plain objects, arrays, strings, finite
 * numbers, booleans and null.
 */
export interface JsonMachine<State, Command, Result, OldState = unknown> {
  /** The initial state, which must be an object or an array. It is stored together with the first command. */
  readonly initial: State;
  /**
   * Changes the state and returns the result of a command, synchronously. If it throws, the command is refused and changes
   * nothing. It usually runs on the leader, whichever instance has called `execute`, and may run again after a failover, so
   * it must have no other effects. `state` is a proxy that records the changes.
   * @example
   * apply: (state, { amount }) => (state.total += amount)
   */
  readonly apply: (state: State, command: Command) => Result;
  /**
   * Version of the state's format, starting at 1 (the default). Raise it if older code must not use the state. After
   * the first command with the new version, nodes with a lower version keep replicating, but refuse their own commands
   * and reads.
   */
  readonly version?: number | undefined;
  /**
   * Converts the state from the older version `from` to the current format. It receives the old state as a proxy, and
   * returns the new one. By default the state stays the same. Like a command, a migration can write at most 15 MiB. For
   * a larger state, modify the proxy instead of building a new state.
   * @example
   * migrate: (state: { sum: number }) => ({ total: state.sum })
   */
  readonly migrate?: ((state: OldState, from: number) => State) | undefined;
}

/**
 * A machine with its defaults filled in. Its values are untyped, because only the public interface knows their types.
 */
export type CheckedMachine = { readonly [Key in keyof Untyped]-?: Exclude<Untyped[Key], undefined> };
type Untyped = JsonMachine<unknown, unknown, unknown>;

const PROPERTIES: Record<keyof CheckedMachine, true> = { initial: true, apply: true, version: true, migrate: true };

/**
 * Validates a machine and fills in its defaults.
 * @throws TypeError or RangeError that names the invalid property.
 */
export function checkedMachine<State, Command, Result, OldState>(
  machine: JsonMachine<State, Command, Result, OldState>,
): CheckedMachine {
  // If a misspelled `migrate` were ignored, the old state would be stored under the new version for good.
  checkOptionNames(machine, PROPERTIES);
  // The cast is safe because the functions only receive states and commands of this same machine.
  const { initial, apply, version = 1, migrate = (state) => state } = machine as Untyped;
  for (const [name, given] of Object.entries({ apply, migrate })) {
    if (typeof given !== "function" || types.isAsyncFunction(given)) {
      throw new TypeError(`${name} must be a synchronous function`);
    }
  }
  checkWholeNumber("version", version, 1);
  return { initial: stateCopy(initial, "initial"), apply, version, migrate };
}

/**
 * Brings the application's state up to the machine's version, by initializing or migrating it, and returns it. `root`
 * must be a proxy that records these changes.
 * @throws Error if the state is newer than the code, or if the migration fails.
 */
export function upgraded(root: Root, machine: CheckedMachine): unknown {
  const { initial, version, migrate } = machine;
  const from = root.version;
  if (from > version) {
    throw new Error(`the state has version ${from}, and this node's code ${version}: upgrade it`);
  }
  if (from < version) {
    const state = from === 0 ? initial : migrate(root.state, from);
    if (state !== root.state) root.state = stateCopy(state, "the result of migrate");
    root.version = version;
  }
  return root.state;
}

/**
 * A copy of a stored state in the machine's format, or of the part that `select` chooses.
 * @throws QuorateError `refused` if the state is too new, or if `migrate` fails. Errors of `select` are passed on.
 */
export function readState(machine: CheckedMachine, root: Root, select?: (state: unknown) => unknown): unknown {
  // If neither `select` nor `migrate` has to run, copy the state directly. Copying it through a change-recording proxy
  // is slower.
  if (select === undefined && root.version === machine.version) return toJson(root.state);
  let state: unknown;
  try {
    // The cast is safe because the proxy has the same properties as `root`.
    state = upgraded(createDraft(root).view as Root, machine);
  } catch (cause) {
    throw new QuorateError("refused", messageOf(cause), "never", { cause });
  }
  return resultCopy(select === undefined ? state : select(state));
}

/**
 * Copies a value that one of the application's functions has returned.
 * @throws TypeError if it is not JSON.
 */
export function resultCopy<T>(result: T, name: string = "result"): T {
  // `jsonCopy` refuses a promise below. Handle its rejection here, so that it cannot crash the process.
  if (types.isPromise(result)) result.catch(() => {});
  return jsonCopy(result, [name]);
}

function stateCopy<State>(state: State, name: string): State {
  if (typeof state === "object" && state !== null) return resultCopy(state, name);
  throw new TypeError(`${name} must be an object or an array`);
}
