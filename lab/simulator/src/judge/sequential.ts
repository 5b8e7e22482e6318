/**
 * Checks sequential consistency (Lamport 1979). Some order of all operations must explain all results and keep each
 * client's own order. Real time does not matter.
 *
 * Unlike linearizability, this cannot be checked key by key. So one depth-first search covers all keys: each step picks
 * a client and appends its next operation. A read that matches the current value is appended at once, since it affects
 * no other operation.
 */

import { withDefaults } from "@quorate/kernel";

import { listed, operationText } from "./explanation.ts";
import { LIMITS, type Operation, readHistory, type ReadOptions } from "./history.ts";
import type { Value } from "./models/key-value.ts";

export type SequentialVerdict =
  | { readonly verdict: "sequential"; readonly order: readonly number[] }
  /** No valid order was found. The verdict is `unknown` if the budget ran out first. */
  | {
      readonly verdict: "illegal" | "unknown";
      /** The longest order found, as indices of the history. */
      readonly order: readonly number[];
      /**
       * For each client, the next operation that is not in `order`. None of these operations can be appended to
       * `order`.
       */
      readonly stuck: readonly number[];
      /** The verdict in words, on several lines: the operations in `stuck`, and the last ones in `order`. */
      readonly explanation: string;
    };

export interface SequentialOptions extends ReadOptions {
  /** Maximum number of visited states. */
  readonly budget?: number;
}

const BUDGET = 2_000_000;

interface Step {
  readonly index: number;
  readonly operation: Operation;
  /** Whether the operation's outcome is unknown, so that the order may leave it out. */
  readonly optional: boolean;
}

/** A state of the search. */
interface SearchState {
  readonly at: readonly number[];
  readonly store: ReadonlyMap<string, Value>;
  readonly order: Chain | undefined;
}

interface Chain {
  readonly index: number;
  readonly before: Chain | undefined;
  readonly length: number;
}

/**
 * Checks a history of a key-value store, given as text or as parsed values.
 *
 * @throws HistoryError if it cannot be read.
 * @example
 * const put = { client: "a", type: "put", key: "k", value: "1", call: 0, ret: 1, status: "ok" };
 * const get = { client: "a", type: "get", key: "k", value: null, call: 2, ret: 3, status: "ok" };
 * judgeSequential([put, get]).verdict; // "illegal"
 */
export function judgeSequential(
  history: string | readonly Operation[],
  options: SequentialOptions = {},
): SequentialVerdict {
  const { budget, limits } = withDefaults({ budget: BUDGET, limits: LIMITS }, options);
  const operations = readHistory(history, limits);
  const clients = clientsOf(operations);
  const visited = new Set<string>();
  const stack: SearchState[] = [{ at: clients.map(() => 0), store: new Map(), order: undefined }];
  let best: SearchState = stack[0]!;
  for (let place = stack.pop(); place !== undefined; place = stack.pop()) {
    const settled = takeReads(clients, place);
    if ((settled.order?.length ?? 0) > (best.order?.length ?? 0)) best = settled;
    if (isOver(clients, settled)) return { verdict: "sequential", order: orderOf(settled) };
    const key = keyOf(settled);
    if (visited.has(key)) continue;
    visited.add(key);
    if (visited.size > budget) return stuckAt("unknown", operations, clients, best);
    stack.push(...moves(clients, settled));
  }
  return stuckAt("illegal", operations, clients, best);
}

function clientsOf(operations: readonly Operation[]): readonly (readonly Step[])[] {
  const clients = new Map<string, Step[]>();
  for (const [index, operation] of operations.entries()) {
    if (operation.status === "fail") continue;
    const optional = operation.status === "info" || (operation.ret ?? undefined) === undefined;
    if (optional && operation.type === "get") continue;
    const client = JSON.stringify(operation.client ?? null);
    const steps = clients.get(client);
    if (steps === undefined) clients.set(client, [{ index, operation, optional }]);
    else steps.push({ index, operation, optional });
  }
  for (const steps of clients.values()) steps.sort((a, b) => a.operation.call - b.operation.call);
  return [...clients.values()];
}

/** Adds each client's next operations to the order, as long as they are reads that agree with the current value. */
function takeReads(clients: readonly (readonly Step[])[], from: SearchState): SearchState {
  let place = from;
  for (let moved = true; moved;) {
    moved = false;
    for (const [client, steps] of clients.entries()) {
      const step = steps[place.at[client]!];
      if (step === undefined || step.optional) continue;
      const before = place.store.get(step.operation.key) ?? null;
      if (!isRead(step.operation) || outcome(before, step.operation) === undefined) continue;
      place = { ...placed(place, client, step), store: place.store };
      moved = true;
    }
  }
  return place;
}

function isRead(operation: Operation): boolean {
  return operation.type === "get" || (operation.type === "cas" && operation.result === false);
}

function moves(clients: readonly (readonly Step[])[], place: SearchState): readonly SearchState[] {
  const next: SearchState[] = [];
  for (const [client, steps] of clients.entries()) {
    const step = steps[place.at[client]!];
    if (step === undefined) continue;
    const { operation, optional } = step;
    if (optional) next.push({ ...place, at: advanced(place.at, client) });
    if (isRead(operation)) continue;
    const after = outcome(place.store.get(operation.key) ?? null, operation);
    if (after === undefined) continue;
    const store = new Map(place.store);
    store.set(operation.key, after.value);
    next.push({ ...placed(place, client, step), store });
  }
  return next;
}

/** Returns the key's value after an operation, or undefined if the operation's recorded result is impossible. */
function outcome(before: Value, operation: Operation): { readonly value: Value } | undefined {
  switch (operation.type) {
    case "get":
      return before === (operation.value ?? null) ? { value: before } : undefined;
    case "put":
      return { value: operation.value };
    case "del":
      return { value: null };
    case "append":
      return { value: `${before ?? ""}${operation.value}` };
    default: {
      const fits = before === operation.from;
      if (operation.result !== undefined && operation.result !== fits) return undefined;
      return { value: fits ? operation.to : before };
    }
  }
}

function placed(place: SearchState, client: number, { index }: Step): SearchState {
  const { order } = place;
  const longer = { index, before: order, length: (order?.length ?? 0) + 1 };
  return { at: advanced(place.at, client), store: place.store, order: longer };
}

function advanced(at: readonly number[], client: number): readonly number[] {
  return at.with(client, at[client]! + 1);
}

/** Whether all remaining operations are optional. */
function isOver(clients: readonly (readonly Step[])[], { at }: SearchState): boolean {
  return clients.every((steps, client) => steps.slice(at[client]).every(({ optional }) => optional));
}

function keyOf({ at, store }: SearchState): string {
  const entries = [...store].toSorted(([a], [b]) => (a < b ? -1 : 1));
  return `${at.join(" ")} ${JSON.stringify(entries)}`;
}

function orderOf({ order }: SearchState): readonly number[] {
  const indices: number[] = [];
  for (let at = order; at !== undefined; at = at.before) indices.push(at.index);
  return indices.toReversed();
}

function stuckAt(
  verdict: "illegal" | "unknown",
  operations: readonly Operation[],
  clients: readonly (readonly Step[])[],
  place: SearchState,
): SequentialVerdict {
  const stuck = clients.flatMap((steps, client) => steps[place.at[client]!]?.index ?? []);
  const order = orderOf(place);
  const describe = (index: number): string => operationText(operations[index]!);
  const explanation = [
    verdict === "illegal"
      ? "no client's next operation fits the longest valid order:"
      : "the search gave up before these operations:",
    ...stuck.map((index) => `    ${describe(index)}`),
    ...listed("the longest valid order", order, describe),
  ].join("\n");
  return { verdict, order, stuck, explanation };
}
