/** The steps that are possible after a run, for exploring a model by hand. */

import type { Process, Vocabulary } from "@quorate/kernel";

import type { Action } from "./action.ts";
import type { Model } from "./model.ts";
import type { Path } from "./path.ts";
import { Space } from "./space.ts";
import { Steps } from "./steps.ts";

/**
 * Returns the actions that the model checker would try after `path`, except those that exceed a bound. The requests and
 * clock ticks in `path` count against the model's budgets. Its other events, such as crashes, do not.
 */
export function nextActions<V extends Vocabulary, P extends Process<V>, H>(
  model: Model<V, P, H>,
  path: Path<V, P, H>,
): readonly Action<V>[] {
  const space = new Space(model);
  const steps = new Steps(space, model);
  const actions: Action<V>[] = [];
  steps.expand(space.body(space.along(path)), () => {
    if (steps.outcome.bound === undefined) actions.push(steps.describe());
    return false;
  });
  return actions;
}
