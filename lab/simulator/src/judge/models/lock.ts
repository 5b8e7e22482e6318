/** A lock without waiting: acquire and release both return whether they succeeded. */

import type { Model, Traits } from "../model.ts";
import { register } from "./register.ts";

export interface LockOp {
  readonly type: "acquire" | "release";
  /** The client that makes the call. The lock is not reentrant: while it is held, even the holder's acquire fails. */
  readonly owner: string;
  /** Whether the acquire or release succeeded, or `undefined` if that is unknown. */
  readonly granted: boolean | undefined;
}

/** The model of a lock. Its state is the holder's name, or null if the lock is free. */
export const lock: Model<string | null, LockOp> = {
  name: "lock",
  initial: null,
  origin: "free",

  apply(state: string | null, op: LockOp): string | null | undefined {
    const possible = op.type === "acquire" ? state === null : state === op.owner;
    if (op.granted === false) return possible ? undefined : state;
    if (!possible) return undefined;
    return op.type === "acquire" ? op.owner : null;
  },

  hash: (state: string | null): number => register.hash(state),

  equal: (a: string | null, b: string | null): boolean => a === b,

  traits({ type, owner, granted }: LockOp): Traits {
    const held = `held by ${owner}`;
    const needs = type === "acquire" ? "free" : held;
    if (granted === false) {
      return { effect: `refuse ${type} ${owner}`, readOnly: true, avoids: needs };
    }
    const leaves = type === "acquire" ? held : "free";
    return { effect: `${type} ${owner}`, readOnly: false, needs, leaves };
  },
};
