/**
 * The model checker stores a cluster's state as a list of integers. A header has the ids of the nodes' states, the id
 * of the history and the remaining budgets. The sorted ids of the messages in flight follow.
 */

import type { Process, Vocabulary } from "@quorate/kernel";

import type { Model } from "./model.ts";

/** A timer that has its own limit on how often it may fire in a run. */
interface TimerBudget {
  readonly timer: string;
  readonly place: number;
}

/**
 * A state is a list of integers that begins with counters, such as the crashes still allowed. This gives the index of
 * each counter, or -1 if the model needs no such counter.
 */
export interface Layout {
  readonly nodes: number;
  readonly history: number;
  readonly crashes: number;
  readonly drops: number;
  readonly duplicates: number;
  readonly timeouts: number;
  readonly timeoutsOf: readonly TimerBudget[];
  readonly hints: number;
  /** Index of the number of clock ticks so far. This counter counts up, whereas the other budgets count down. */
  readonly ticks: number;
  readonly maxTicks: number;
  /**
   * For each node, the index of the counter of requests that it has received. The index is -1 if the model has no
   * requests for that node.
   */
  readonly asked: readonly number[];
  /** Number of integers in a state's header. The messages in flight follow the header. */
  readonly length: number;
  /** The header's initial values, starting at the index `history`. */
  readonly initial: readonly number[];
}

export function layoutOf<V extends Vocabulary, P extends Process<V>, H>(model: Model<V, P, H>): Layout {
  const { nodes, budgets = {}, asks = [] } = model;
  const initial: number[] = [0];
  const place = (value: number): number => nodes.length + initial.push(value) - 1;
  const limited = (budget: number | undefined): number => (budget === undefined || budget === 0 ? -1 : place(budget));
  const { timeouts, timeoutsOf = {}, ticks = 0 } = budgets;
  return {
    nodes: nodes.length,
    history: nodes.length,
    crashes: limited(budgets.crashes),
    drops: limited(budgets.drops),
    duplicates: limited(budgets.duplicates),
    // A missing counter would mean that timeouts are unlimited, so even a budget of 0 needs a counter.
    timeouts: timeouts === undefined ? -1 : place(timeouts),
    timeoutsOf: Object.entries(timeoutsOf).map(([timer, budget]) => ({ timer, place: place(budget) })),
    hints: limited(budgets.hints),
    ticks: ticks === 0 ? -1 : place(0),
    maxTicks: ticks,
    asked: nodes.map((id) => (asks.some(({ node }) => node === id) ? place(0) : -1)),
    length: nodes.length + initial.length,
    initial,
  };
}
