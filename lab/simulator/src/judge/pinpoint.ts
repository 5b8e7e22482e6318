/**
 * Finds the first operation that violates linearizability. The main search cannot tell, because it looks ahead at later
 * results and may give up long before it reaches that operation. So this file uses binary search to find the shortest
 * prefix of the history that is illegal.
 */

import type { Call, Model } from "./model.ts";
import { LinearizationSearch } from "./linearizability.ts";

export interface Culprit {
  /** The index of the illegal operation among the calls. */
  readonly op: number;
  /** An order of operations that explains every result returned before the illegal one. */
  readonly order: readonly number[];
  /** False if the budget was not enough to prove that no earlier operation is illegal. */
  readonly exact: boolean;
}

/**
 * Finds the first operation to return a result that no order of the operations can explain.
 * @param search - A search that has shown the calls to be illegal.
 * @param budget - Maximum work for each of about log2(n) searches.
 */
export function pinpoint<State, Op>(
  model: Model<State, Op>,
  calls: readonly Call<Op>[],
  search: LinearizationSearch<State, Op>,
  budget: number,
): Culprit {
  const returns = calls
    .flatMap(({ ret }, index) => (ret === undefined ? [] : [{ ret, index }]))
    .toSorted((a, b) => a.ret - b.ret || a.index - b.index);
  let { order } = search;
  let exact = true;
  // Loop invariant: the history before return `low` is legal, and the history up to return `high` is not.
  let low = Math.max(
    0,
    returns.findIndex(({ index }) => index === search.stuckAt),
  );
  let high = returns.length - 1;
  while (low < high) {
    const middle = (low + high) >> 1;
    const attempt = new LinearizationSearch(model, calls, returns[middle]);
    const outcome = attempt.run(budget);
    if (outcome === "illegal") {
      high = middle;
    } else {
      low = middle + 1;
      if (outcome === "spent") exact = false;
      else ({ order } = attempt);
    }
  }
  return { op: returns[high]!.index, order, exact };
}
