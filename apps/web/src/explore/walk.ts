/** A walk through the states of a model: the steps so far, the state that they lead to, and those that may follow. */

import type { NodeId, Process, Vocabulary } from "@quorate/kernel";
import {
  type Action,
  actionText,
  check,
  type Model,
  nextActions,
  Path,
} from "@quorate/lab/checker";

interface Rule {
  readonly name: string;
  readonly sentence: string;
}

/** A state in words. */
export interface WalkState {
  /** The steps so far. */
  readonly taken: readonly string[];
  readonly nodes: readonly { readonly id: NodeId; readonly text: string }[];
  /** The possible next steps. None are left after a violation. */
  readonly next: readonly string[];
  /** The name of the violated invariant, with what is wrong. */
  readonly broken: string | undefined;
}

/** A model without its types. States are named by the numbers of the steps that lead to them. */
export interface Walk {
  readonly name: string;
  readonly title: string;
  readonly summary: string;
  readonly rules: readonly Rule[];
  /** @throws RangeError if there is no such step. */
  at(choices: readonly number[]): WalkState;
  /** The shortest way to a violation, if the model checker finds one among so many states. */
  violation(maxStates: number): readonly number[] | undefined;
}

interface Described<P> extends Pick<Walk, "name" | "title" | "summary" | "rules"> {
  state(this: void, process: P): string;
}

export function walkOf<V extends Vocabulary, P extends Process<V>, H>(
  model: Model<V, P, H>,
  { state, ...about }: Described<P>,
): Walk {
  const text = (action: Action<V>): string => actionText(action, model.format);
  const following = (path: Path<V, P, H>): readonly Action<V>[] => {
    return path.broken === undefined ? nextActions(model, path) : [];
  };
  const along = (choices: readonly number[]): Path<V, P, H> => {
    const path = Path.along(model, []);
    for (const choice of choices) {
      const action = following(path)[choice];
      if (action === undefined) throw new RangeError(`there is no step ${choice} here`);
      path.perform(action);
    }
    return path;
  };
  return {
    ...about,
    at(choices) {
      const path = along(choices);
      return {
        taken: path.actions.map(text),
        nodes: path.view().nodes.map(({ id, process }) => {
          return { id, text: process === undefined ? "down" : state(process) };
        }),
        next: following(path).map(text),
        broken: path.broken,
      };
    },
    violation(maxStates) {
      const { violation } = check(model, { maxStates });
      if (violation === undefined) return undefined;
      const path = Path.along(model, []);
      return violation.trace.map((action) => {
        const choice = following(path).findIndex((each) => text(each) === text(action));
        path.perform(action);
        return choice;
      });
    },
  };
}
