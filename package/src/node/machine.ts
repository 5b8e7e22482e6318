/** The state machine of an application, and how its functions are run. */

import { QuorateError } from "@quorate/client";
import { jsonCopy } from "@quorate/kernel";

import { types } from "node:util";

import { createDraft } from "../json/draft.ts";
import { toJson } from "../json/stored.ts";
import type { Root } from "./json-machine.ts";

/** State, commands and results consist of plain objects, arrays, strings, finite numbers, booleans and null. */
export interface Machine<State, Command, Result> {
  /** The state before the first command, which stores it. An object or an array. */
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
   * Version of the state's format, from 1 (the default). Raise it if older code must not use the state: after the first
   * command with it, nodes with a lower one go on replicating, but refuse their own commands and reads.
   */
  readonly version?: number;
  /**
   * Returns the state in the current format, given that of the lower version `from` as a proxy. By default it stays the same.
   * Like a command it can write at most 15 MiB, so change a larger state in place.
   * @example
   * migrate: (state, from) => (from === 1 ? { total: state.sum } : state)
   */
  readonly migrate?: (state: unknown, from: number) => State;
}

/** A machine with its defaults. Only the public interface knows the types of its values. */
export type CheckedMachine = Required<Machine<unknown, unknown, unknown>>;

/** Returns a machine with its defaults. @throws TypeError that names the wrong property. */
export function checkedMachine<State, Command, Result>(
  machine: Machine<State, Command, Result>,
): CheckedMachine {
  // The functions only get states and commands that have come from the same machine.
  const {
    initial,
    apply,
    version = 1,
    migrate = (state) => state,
  } = machine as Machine<unknown, unknown, unknown>;
  for (const [name, given] of Object.entries({ apply, migrate })) {
    if (typeof given !== "function" || types.isAsyncFunction(given)) {
      throw new TypeError(`${name} must be a synchronous function`);
    }
  }
  if (!Number.isSafeInteger(version) || version < 1) {
    throw new TypeError(`version is ${version}, but must be a whole number from 1`);
  }
  return { initial: stateCopy(initial, "initial"), apply, version, migrate };
}

/** Gives a draft the version of a machine, and returns its state. @throws Error if that is not possible. */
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
 * @throws QuorateError `refused` if the state is too new, or if `migrate` or `select` fails
 */
export function readState(
  machine: CheckedMachine,
  root: Root,
  select?: (state: unknown) => unknown,
): unknown {
  // Only functions of the application need a draft, which is slower to copy.
  if (select === undefined && root.version === machine.version) return toJson(root.state);
  try {
    // The view has the properties of its base.
    const state = upgraded(createDraft(root).view as Root, machine);
    return resultCopy(select === undefined ? state : select(state));
  } catch (error) {
    throw new QuorateError("refused", messageOf(error));
  }
}

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}

/** A copy of what a function of the application has returned. @throws TypeError if it is not JSON. */
export function resultCopy<T>(result: T, name: string = "result"): T {
  // A promise is refused below; its rejection must not end the process.
  if (types.isPromise(result)) result.catch(() => {});
  return jsonCopy(result, [name]);
}

function stateCopy<State>(state: State, name: string): State {
  if (typeof state === "object" && state !== null) return resultCopy(state, name);
  throw new TypeError(`${name} must be an object or an array`);
}
