/**
 * Lets the reader step through a model checker's states by hand. A walk shows the steps taken so far, the state they
 * lead to, and the possible next steps.
 */

import type { NodeId, Process, Vocabulary } from "@quorate/kernel";
import { type Action, actionText, check, type Model, nextActions, Path } from "@quorate/lab/checker";

interface Rule {
  readonly name: string;
  readonly sentence: string;
}

/** One state of the model, described as text for the page. */
export interface WalkState {
  /** Descriptions of the steps that led to this state. */
  readonly taken: readonly string[];
  readonly nodes: readonly { readonly id: NodeId; readonly text: string }[];
  /** The possible next steps. None are left after a violation. */
  readonly next: readonly string[];
  /** The name of the violated invariant, with what is wrong. */
  readonly broken: string | undefined;
}

/**
 * A model with its protocol-specific types hidden. A state is identified by the choices that lead to it, each an index
 * into the possible next steps.
 */
export interface Walk {
  readonly name: string;
  readonly title: string;
  readonly summary: string;
  readonly rules: readonly Rule[];
  /**
   * Returns the state that the choices lead to.
   * @throws RangeError if a choice names no possible step.
   */
  at(choices: readonly number[]): WalkState;
  /**
   * Returns the shortest sequence of choices that violates an invariant, if the model checker finds one within
   * `maxStates` states.
   */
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
