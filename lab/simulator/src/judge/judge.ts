/**
 * Checks whether a history is linearizable. It is if each operation can be given a moment between its call and its
 * return, so that running the operations in that order on a single copy of the data gives the recorded results.
 *
 * Keys are checked separately, because linearizability is compositional (Herlihy and Wing, 1990). All keys share one
 * budget and take turns of increasing length, so that a long search on one key does not hide a simple violation on
 * another.
 */

import { checkOptionNames, invariant, plainText, withDefaults, withSynchronous } from "@quorate/kernel";

import { explain, operationText } from "./explanation.ts";
import { LIMITS, type Operation, readHistory, type ReadOptions } from "./history.ts";
import type { Call, Model } from "./model.ts";
import { contentOf, keyValue, type KeyValueOp } from "./models/key-value.ts";
import { type Culprit, pinpoint } from "./pinpoint.ts";
import { LinearizationSearch } from "./linearizability.ts";

/** The result of a linearizability check. It identifies operations by their index in the history, from 0. */
export type Verdict =
  | {
      readonly verdict: "linearizable";
      /**
       * For each key, an order of the operations that explains all results. An operation with an unknown outcome is
       * included only if the order assumes that it took effect.
       */
      readonly orders: ReadonlyMap<string, readonly number[]>;
    }
  | ({ readonly verdict: "illegal" | "unknown" } & Finding);

/** The location of a violation. */
export interface Finding {
  readonly key: string;
  /**
   * The first operation to return a result that no order of the operations can explain. If the verdict is `unknown`,
   * this is the operation that the search had reached.
   */
  readonly op: number;
  /**
   * The longest valid order of the key's operations that the search found. It explains every result that was returned
   * before `op` returned.
   */
  readonly order: readonly number[];
  /**
   * Whether `op` is certain to be the first illegal operation. If the budget ran out, an earlier one may be illegal
   * too.
   */
  readonly exact: boolean;
  /** The finding in words, on several lines: the operation, those before it, and those that overlap with it. */
  readonly explanation: string;
}

export interface JudgeOptions extends ReadOptions {
  /**
   * The maximum amount of work before the verdict is `unknown`. One unit is about one attempt to linearize an
   * operation. The search does about a million units per second, and each takes about 20 bytes of memory.
   */
  readonly budget?: number;
}

interface CallOptions<Op> extends Pick<JudgeOptions, "budget"> {
  /** Formats a call for the verdict's `explanation`. By default, it shows the operation's fields and times. */
  readonly describe?: (call: Call<Op>) => string;
}

const BUDGET = 30_000_000;
/**
 * The keys are searched in rounds. Each key gets this many units of work in the first round, and twice as many in each
 * round after that.
 */
const FIRST_ROUND_WORK = 20_000;

/**
 * Checks a history of a key-value store, given as text or as parsed values.
 *
 * @throws HistoryError if it cannot be read.
 * @example
 * const put = { client: "a", type: "put", key: "k", value: "1", call: 0, ret: 1, status: "ok" };
 * const get = { client: "a", type: "get", key: "k", value: null, call: 2, ret: 3, status: "ok" };
 * judge([put, get]).verdict; // "illegal"
 */
export function judge(history: string | readonly Operation[], options: JudgeOptions = {}): Verdict {
  const { budget, limits } = withDefaults({ budget: BUDGET, limits: LIMITS }, options);
  const keys = new Map<string, Part<KeyValueOp>>();
  const operations = readHistory(history, limits);
  for (const [index, operation] of operations.entries()) {
    if (operation.status === "fail") continue;
    const call = callOf(operation);
    if (call === undefined) continue;
    let part = keys.get(operation.key);
    if (part === undefined) keys.set(operation.key, (part = { calls: [], indices: [] }));
    part.calls.push(call);
    part.indices.push(index);
  }
  return judgeParts(keyValue, keys, budget, (index) => operationText(operations[index]!));
}

/**
 * Checks whether the calls to a single object are linearizable under any {@link Model}. The verdict uses "" as the key.
 * @param calls - The calls, except those that definitely had no effect.
 * @example
 * const tickets = {
 *   name: "tickets",
 *   initial: 0,
 *   apply: (last, ticket) => (ticket === last + 1 ? ticket : undefined),
 *   hash: (last) => last,
 *   equal: (a, b) => a === b,
 *   traits: (ticket) => ({ effect: String(ticket), readOnly: false }),
 * };
 * judgeCalls(tickets, [{ op: 2, call: 0, ret: 1 }, { op: 1, call: 2, ret: 3 }]).verdict; // "illegal"
 */
export function judgeCalls<State, Op>(
  model: Model<State, Op>,
  calls: readonly Call<Op>[],
  options: CallOptions<Op> = {},
): Verdict {
  checkOptionNames(options, { budget: true, describe: true });
  const { budget = BUDGET, describe = callText } = options;
  const part = { calls: [...calls], indices: calls.map((_, index) => index) };
  // A promise from `apply` would count as a legal state, and so make every history linearizable.
  const checked = withSynchronous(model, ["apply", "hash", "equal", "traits", "reaches", "leaves"]);
  return judgeParts(checked, new Map([["", part]]), budget, (index) => describe(calls[index]!));
}

function callText({ op, call, ret }: Call<unknown>): string {
  return `${plainText(op)} (from ${call}${ret === undefined ? ", outcome unknown" : ` to ${ret}`})`;
}

/** The calls of one key, with their indices in the history. */
interface Part<Op> {
  readonly calls: Call<Op>[];
  readonly indices: number[];
}

function judgeParts<State, Op>(
  model: Model<State, Op>,
  parts: ReadonlyMap<string, Part<Op>>,
  budget: number,
  describe: (index: number) => string,
): Verdict {
  const orders = new Map<string, readonly number[]>();
  let open = [...parts].map(([key, part]) => ({
    key,
    part,
    search: undefined as LinearizationSearch<State, Op> | undefined,
  }));
  let left = budget;
  for (let turn = FIRST_ROUND_WORK; open.length > 0 && left > 0; turn *= 2) {
    const still: typeof open = [];
    for (const entry of open) {
      const { key, part } = entry;
      // Create each key's search only when it is first needed, so that not all searches are in memory at once.
      const search = (entry.search ??= new LinearizationSearch(model, part.calls));
      const before = search.work;
      const outcome = search.run(Math.min(turn, left));
      left -= search.work - before;
      if (outcome === "illegal") {
        return failure("illegal", key, part, pinpoint(model, part.calls, search, budget), describe);
      }
      if (outcome === "spent") still.push(entry);
      else orders.set(key, named(part, search.order));
    }
    open = still;
  }
  const [first] = open;
  if (first === undefined) return { verdict: "linearizable", orders };
  const search = (first.search ??= new LinearizationSearch(model, first.part.calls));
  const op = search.stuckAt;
  invariant(op !== undefined, "an unfinished search has reached a return");
  return failure("unknown", first.key, first.part, { op, order: search.order, exact: false }, describe);
}

/**
 * Builds the verdict for a key whose calls could not be ordered. `describe` formats an operation by its index in the
 * history.
 */
function failure<Op>(
  verdict: "illegal" | "unknown",
  key: string,
  part: Part<Op>,
  found: Culprit,
  describe: (index: number) => string,
): Verdict {
  const explanation = explain(verdict, part.calls, found, (index) => describe(part.indices[index]!));
  const { op, order, exact } = found;
  return { verdict, key, op: part.indices[op]!, order: named(part, order), exact, explanation };
}

function named<Op>(part: Part<Op>, order: readonly number[]): readonly number[] {
  return order.map((index) => part.indices[index]!);
}

/**
 * Converts an operation into a call for the key-value model. Returns `undefined` for a read with an unknown result,
 * because that cannot affect the verdict.
 */
function callOf(operation: Operation): Call<KeyValueOp> | undefined {
  const { call } = operation;
  const ret = operation.status === "info" ? undefined : (operation.ret ?? undefined);
  switch (operation.type) {
    case "get":
      if (ret === undefined || operation.value === undefined) return undefined;
      return { op: { type: "get", value: contentOf(operation.value) }, call, ret };
    case "put":
      return { op: { type: "put", value: contentOf(operation.value) }, call, ret };
    case "del":
      return { op: { type: "put", value: contentOf(null) }, call, ret };
    case "append":
      return { op: { type: "append", text: operation.value }, call, ret };
    default: {
      const [from, to] = [contentOf(operation.from), contentOf(operation.to)];
      const swapped = ret === undefined ? undefined : operation.result;
      return { op: { type: "cas", from, to, swapped }, call, ret };
    }
  }
}
