/**
 * Random histories for tests and demonstrations. Each operation takes effect at one moment, so the
 * history is linearizable; a random change afterwards may violate that.
 */

import type { Random } from "@quorate/kernel";

import type { Operation } from "./history.ts";
import type { Value } from "./models/key-value.ts";

/** The parameters of a random history. */
export interface Mix {
  readonly operations: number;
  readonly clients: number;
  readonly keys: number;
  /** Percentage of operations whose outcome is unknown. */
  readonly unknown: number;
  /** Number of different values that are written. With 0, every write has a unique value. */
  readonly values: number;
  /** Weights of get, put, del, append and cas. */
  readonly weights: readonly [number, number, number, number, number];
}

interface Draft {
  readonly operation: Operation;
  /** The moment at which the operation takes effect, or `Infinity` if it never does. */
  readonly at: number;
}

/** A linearizable history of a store, in which each operation takes effect within its interval. */
export function legalHistory(random: Random, mix: Mix): Operation[] {
  const drafts: Draft[] = [];
  const free = Array.from({ length: mix.clients }, () => 0);
  for (let i = 0; i < mix.operations; i++) {
    const client = random.below(mix.clients);
    const call = free[client]! + random.below(4);
    const at = call + random.below(8);
    const ret = at + random.below(8);
    free[client] = ret;
    const key = String(random.below(mix.keys));
    const asked = { client, key, call, ...requestOf(random, mix, i) } as Operation;
    if (random.below(100) >= mix.unknown) {
      drafts.push({ operation: { ...asked, ret }, at });
      continue;
    }
    const late = random.chance(1, 2) ? Infinity : at + random.below(mix.operations);
    drafts.push({ operation: { ...asked, status: "info" }, at: late });
  }
  const store = new Map<string, Value>();
  const answers = new Map<Draft, Operation>();
  for (const draft of drafts.toSorted((a, b) => a.at - b.at)) {
    const { operation } = draft;
    if (draft.at === Infinity) continue;
    const before = store.get(operation.key) ?? null;
    store.set(operation.key, after(before, operation));
    answers.set(draft, answer(operation, before));
  }
  return drafts.map((draft) => answers.get(draft) ?? draft.operation);
}

function requestOf(random: Random, { values, weights }: Mix, index: number): object {
  const total = weights.reduce((sum, weight) => sum + weight);
  let pick = random.below(total);
  const type = (["get", "put", "del", "append", "cas"] as const).find((_, i) => (pick -= weights[i]!) < 0);
  const value = values === 0 ? `${index}.` : String(random.below(values));
  // If every write has a unique value, a compare-and-swap that expects a random value would never succeed. So it
  // expects a recently written one.
  const from = values === 0 ? `${index - random.below(10)}.` : String(random.below(values));
  if (type === "cas") return { type, from, to: value };
  return type === "get" || type === "del" ? { type } : { type, value };
}

/** Returns a key's value after an operation. This is the simplest possible store. */
export function after(before: Value, operation: Operation): Value {
  switch (operation.type) {
    case "get":
      return before;
    case "put":
      return operation.value;
    case "del":
      return null;
    case "append":
      return `${before ?? ""}${operation.value}`;
    default:
      return before === operation.from ? operation.to : before;
  }
}

function answer(operation: Operation, before: Value): Operation {
  if (operation.ret === undefined) return operation;
  if (operation.type === "get") return { ...operation, value: before };
  if (operation.type === "cas") return { ...operation, result: before === operation.from };
  return operation;
}

/** Changes one result or one interval, which may make the history illegal. */
export function mutated(random: Random, history: readonly Operation[], mix: Mix): Operation[] {
  const changed = [...history];
  const at = random.below(history.length);
  const operation = history[at]!;
  const { ret } = operation;
  if (ret === undefined || ret === null) {
    changed[at] = { ...operation, call: operation.call + random.below(20) };
  } else if (operation.type === "get" && random.chance(2, 3)) {
    const values = history.flatMap((other) => (other.type === "put" ? [other.value] : []));
    const value = values[random.below(values.length + 1)] ?? null;
    changed[at] = { ...operation, value: random.chance(1, 8) ? `${mix.values}?` : value };
  } else if (operation.type === "cas" && random.chance(1, 2)) {
    changed[at] = { ...operation, result: !operation.result! };
  } else {
    const shift = random.below(24) - 12;
    changed[at] = { ...operation, call: operation.call + shift, ret: ret + shift };
  }
  return changed;
}
