/**
 * Rejects models whose functions return promises. The model checker never awaits a promise, so it would pass such a
 * model without having checked it.
 */

import { type Process, refuseAsync, type Vocabulary, withSynchronous } from "@quorate/kernel";

import type { Model } from "./model.ts";

const CALLBACKS = ["create", "loses", "disk", "beyond", "always", "atEnd", "markOf"];

/**
 * Returns the same model, with functions that throw if they return a promise.
 * @throws AsyncCallbackError if one of them is declared `async`.
 */
export function synchronousModel<V extends Vocabulary, P extends Process<V>, H>(model: Model<V, P, H>): Model<V, P, H> {
  const { asks, history, sometimes, invariants = [] } = model;
  // The search copies invariants, so they cannot be wrapped. Their results are checked where they are called.
  for (const each of invariants) refuseAsync(each, ["check", "checkMessage", "checkDisks"]);
  return Object.defineProperties(withSynchronous(model, CALLBACKS), {
    asks: { value: asks?.map((ask) => withSynchronous(ask, ["when"])) },
    history: { value: history && withSynchronous(history, ["after", "broken"]) },
    sometimes: { value: sometimes && withSynchronous(sometimes, Object.keys(sometimes)) },
  });
}
