/**
 * What the model checker remembers about the past: the model's history variable, and the data that its invariant
 * objects have collected. Both are part of each searched state, so they must be comparable.
 */

import { copy, type Invariant, type NodeId, type Process, synchronous, type Vocabulary } from "@quorate/kernel";

import type { HistoryEvent, Model, NodeView } from "./model.ts";
import type { Envelope } from "./action.ts";

export interface Observation<P, H> {
  readonly history: H;
  readonly invariants: readonly Invariant<P>[];
  /**
   * Describes the first invariant violation that a step has caused. The text is split into words, so that symmetry
   * reduction can replace the node names in it.
   */
  readonly broken: readonly string[] | undefined;
}

/** Returns whether the model has a history variable or invariants, which must observe every step. */
export function observes<V extends Vocabulary, P extends Process<V>, H>({
  history,
  invariants,
}: Model<V, P, H>): boolean {
  return history !== undefined || invariants !== undefined;
}

export function firstObservation<V extends Vocabulary, P extends Process<V>, H>({
  history,
  invariants = [],
}: Model<V, P, H>): Observation<P, H> {
  // Without a history variable, this value is never read.
  return { history: history?.initial as H, invariants, broken: undefined };
}

/**
 * Returns those sent messages that enter the network. A message is left out if its receiver is unknown, or if the
 * model's `loses` function discards it.
 */
export function carried<V extends Vocabulary, P extends Process<V>, H>(
  model: Model<V, P, H>,
  sent: readonly Envelope<V>[],
): readonly Envelope<V>[] {
  return sent.filter((envelope) => model.nodes.includes(envelope.to) && model.loses?.(envelope) !== true);
}

/** Returns the messages of a step if any invariant checks messages, and an empty list otherwise. */
export function checkedMessages<V extends Vocabulary, P extends Process<V>, H>(
  { invariants = [] }: Model<V, P, H>,
  sent: readonly Envelope<V>[],
): readonly V["Message"][] {
  const isChecked = invariants.some((each) => each.checkMessage !== undefined);
  return isChecked ? sent.map(({ message }) => message) : [];
}

export function observe<V extends Vocabulary, P extends Process<V>, H>(
  model: Model<V, P, H>,
  before: Observation<P, H>,
  node: NodeId,
  event: HistoryEvent<V, P>,
): Observation<P, H> {
  const { history: variable } = model;
  const history = variable === undefined ? before.history : variable.after(before.history, node, event);
  if (event.type !== "step") return { ...before, history };
  const { process, recovered, restarted, sent } = event;
  let { broken } = before;
  const invariants = before.invariants.map((each) => {
    const messages = each.checkMessage === undefined ? [] : sent;
    if (each.check === undefined && messages.length === 0) return each;
    const invariant = copy(each);
    let text: string | undefined;
    for (const message of messages) {
      // `P` determines the type of the messages, which TypeScript cannot infer here.
      text ??= synchronous(invariant.checkMessage!(node, message as never, recovered), invariant, "checkMessage");
    }
    text ??= synchronous(invariant.check?.(node, process, restarted), invariant, "check");
    if (text !== undefined) broken ??= `${invariant.name}: ${text}`.split(" ");
    return invariant;
  });
  return { history, invariants, broken };
}

/** Returns the name of the invariant that the run has violated. */
export function brokenByRun<V extends Vocabulary, P extends Process<V>, H>(
  model: Model<V, P, H>,
  { history, broken }: Observation<P, H>,
): string | undefined {
  return broken?.join(" ") ?? model.history?.broken?.(history);
}

/** Checks the state that each node would recover from its disk. Returns the name of the violated invariant, if any. */
export function brokenByDisks<P, H>(
  { invariants }: Observation<P, H>,
  nodes: readonly NodeView<P>[],
): string | undefined {
  for (const invariant of invariants) {
    const text = invariant.checkDisks?.((node) => nodes.find(({ id }) => id === node)!.recovered);
    if (synchronous(text, invariant, "checkDisks") !== undefined) return `${invariant.name}: ${text}`;
  }
  return undefined;
}
