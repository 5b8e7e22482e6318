/** The state machine that an application passes to `replicate`, and helpers that run its functions. */

import { QuorateError } from "@quorate/calls";
import { checkOptionNames, checkWholeNumber, messageOf } from "@quorate/kernel";

import { types } from "node:util";

import { createDraft, plainCopy } from "./json/draft.ts";
import { watched } from "./json/long-work.ts";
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
   * Changes the state and returns the result of a command, synchronously. If it throws, the command is refused and
   * changes nothing. It usually runs on the leader, whichever instance has called `execute`, and may run again after a
   * failover, so it must have no other effects. `state` is a proxy that records the changes.
   * @example
   * apply: (state, { amount }) => (state.total += amount)
   */
  readonly apply: (state: State, command: Command) => Result;
  /**
   * Version of the state's format, starting at 1 (the default). Raise it if older code must not use the state. The
   * first instance that starts with a higher version migrates the state. From then on, instances with a lower version
   * keep replicating, but refuse their own commands and reads.
   */
  readonly version?: number | undefined;
  /**
   * Converts the state from the older version `from` to the current format, synchronously. It receives a copy of the
   * old state, which it may change, and returns the new one. By default the state stays the same. All commands wait
   * meanwhile. If it throws, the state keeps its old version, and this instance refuses its calls. It runs again only
   * if its instance fails or takes very long, but for that reason it must have no other effects.
   * @example
   * migrate: (state: { sum: number }) => ({ total: state.sum })
   */
  readonly migrate?: ((state: OldState, from: number) => State) | undefined;
}

/**
 * A machine with its defaults filled in. Its values are untyped, because only the public interface knows their types.
 */
export type CheckedMachine = Untyped & { readonly version: number };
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
  const { initial, apply, version = 1, migrate } = machine as Untyped;
  for (const [name, given] of Object.entries(migrate === undefined ? { apply } : { apply, migrate })) {
    if (typeof given !== "function" || types.isAsyncFunction(given)) {
      throw new TypeError(`${name} must be a synchronous function`);
    }
  }
  checkWholeNumber("version", version, 1);
  return { initial: stateCopy(initial, "initial"), apply, version, migrate };
}

/** Whether a state exists, and has a lower version than the machine. */
export function isOutdated(root: Root, machine: CheckedMachine): boolean {
  return root.version > 0 && root.version < machine.version;
}

/**
 * Runs `migrate` on a copy of an outdated state, and returns the new state as JSON. Returns "" if there is no
 * `migrate`.
 * @throws Error if `migrate` throws, or returns something that is no state.
 */
export function migratedJson(root: Root, { migrate }: CheckedMachine): string {
  return migrate ? JSON.stringify(stateCopy(migrate(toJson(root.state), root.version), "the result of migrate")) : "";
}

/**
 * Returns the application's state, after creating it if there is none yet. `root` must be a proxy that records this
 * change.
 * @param failure - Why this instance could not migrate the state.
 * @throws Error if the state has another version than the machine.
 */
export function stateIn(root: Root, { initial, version }: CheckedMachine, failure?: string): unknown {
  if (root.version === 0) Object.assign(root, { state: resultCopy(initial), version });
  if (root.version === version) return root.state;
  if (root.version < version) throw new Error(failure);
  throw new Error(`the state has version ${root.version}, and this node's code ${version}: upgrade it`);
}

/**
 * A copy of a stored state, or of the part that `select` chooses.
 * @param failure - Why this instance could not migrate the state.
 * @throws QuorateError `refused` if the state has another version than the machine. Errors of `select` are passed on.
 */
export function readState(
  machine: CheckedMachine,
  root: Root,
  select?: (state: unknown) => unknown,
  failure?: string,
): unknown {
  // Without `select`, copy the state directly. Copying it through a change-recording proxy is slower.
  if (select === undefined && root.version === machine.version) return watched(() => toJson(root.state));
  let state: unknown;
  try {
    // The cast is safe because the proxy has the same properties as `root`.
    state = stateIn(createDraft(root).view as Root, machine, failure);
  } catch (cause) {
    throw new QuorateError("refused", messageOf(cause), "never", { cause });
  }
  return watched(() => resultCopy(select === undefined ? state : select(state)));
}

/**
 * Copies a value that one of the application's functions has returned.
 * @throws TypeError if it is not JSON.
 */
export function resultCopy<T>(result: T, name: string = "result"): T {
  // `plainCopy` refuses a promise below. Handle its rejection here, so that it cannot crash the process.
  if (types.isPromise(result)) result.catch(() => {});
  return plainCopy(result, [name]);
}

function stateCopy<State>(state: State, name: string): State {
  if (typeof state === "object" && state !== null) return resultCopy(state, name);
  throw new TypeError(`${name} must be an object or an array`);
}
