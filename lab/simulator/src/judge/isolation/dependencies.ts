/**
 * The edges of the direct serialization graph (Adya 1999, §4.4): dependencies between transactions with their
 * reasons, and edges for the order in real time.
 */

import { type Append, type List, type Observed } from "./versions.ts";
import { type Element, nameOf, type Transaction } from "./transactions.ts";

/**
 * The ways in which a second transaction can depend on a first:
 *
 * - `ww`: the second appended after the first.
 * - `wr`: the second read an element that the first appended.
 * - `rw`: the first read a list before the second appended to it.
 * - `rt`: the first had returned before the second was called.
 */
export type Dependency = "ww" | "wr" | "rw" | "rt";

export interface Edge {
  readonly from: number;
  readonly to: number;
  readonly type: Dependency;
  /** Why this dependency exists, in words for the report. */
  readonly because: string;
}

/** All edges between committed transactions. */
export function dependencies(transactions: readonly Transaction[], { lists, committed }: Observed): readonly Edge[] {
  const edges: Edge[] = [];
  const add = (from: number | undefined, to: number | undefined, type: Dependency, because: string): void => {
    if (from === undefined || to === undefined || from === to) return;
    if (committed.has(from) && committed.has(to)) edges.push({ from, to, type, because });
  };
  for (const list of lists.values()) listEdges(list, committed, add);
  for (const [from, to] of realTime(transactions)) add(from, to, "rt", "had returned before it was called");
  return edges;
}

type Add = (from: number | undefined, to: number | undefined, type: Dependency, because: string) => void;

function listEdges(list: List, committed: ReadonlySet<number>, add: Add): void {
  const { key, order, appends, reads } = list;
  const writerOf = (element: Element | undefined): number | undefined =>
    element === undefined ? undefined : appends.get(nameOf(element))?.transaction;
  for (let i = 1; i < order.length; i++) {
    const because = `${text(key)}: ${text(order[i - 1])}, then ${text(order[i])}`;
    add(writerOf(order[i - 1]), writerOf(order[i]), "ww", because);
  }
  // An element that no read has seen must have been appended after all elements that were read.
  const read = new Set(order.map(nameOf));
  const unread = [...appends.values()].filter(
    ({ element, transaction }) => !read.has(nameOf(element)) && committed.has(transaction),
  );
  for (const { transaction, element } of unread) {
    const last = order.at(-1);
    add(writerOf(last), transaction, "ww", `${text(key)}: ${text(last)}, then ${text(element)}`);
  }
  for (const { transaction, length } of reads) {
    const last = length === 0 ? undefined : order[length - 1];
    add(writerOf(last), transaction, "wr", `${text(key)}: read up to ${text(last)}`);
    for (const append of nextAppends(list, length, unread)) {
      const because = `${text(key)}: read without ${text(append.element)}`;
      add(transaction, append.transaction, "rw", because);
    }
  }
}

/** Given a read that saw `length` elements of a list, returns the appends that could have come next. */
function nextAppends({ order, appends }: List, length: number, unread: readonly Append[]): readonly Append[] {
  if (length === order.length) return unread;
  const next = appends.get(nameOf(order[length]!));
  return next === undefined ? [] : [next];
}

/**
 * Returns edges that say which transaction returned before another was called. To keep them few, each call is linked
 * only to the latest returns before it. The other pairs follow by transitivity.
 */
function realTime(transactions: readonly Transaction[]): readonly (readonly [number, number])[] {
  const moments: { readonly time: number; readonly isReturn: boolean; readonly index: number }[] = [];
  for (const [index, { call, ret, status }] of transactions.entries()) {
    if (status === "fail") continue;
    moments.push({ time: call, isReturn: false, index });
    if (ret === undefined || ret === null || status === "info") continue;
    moments.push({ time: ret, isReturn: true, index });
  }
  // If a call and a return have the same time, put the call first, so that the two transactions count as overlapping.
  moments.sort((a, b) => a.time - b.time || Number(a.isReturn) - Number(b.isReturn));
  const pairs: [number, number][] = [];
  let latest: readonly number[] = [];
  for (const { isReturn, index } of moments) {
    if (!isReturn) for (const before of latest) pairs.push([before, index]);
    else {
      const { call } = transactions[index]!;
      latest = [...latest.filter((other) => transactions[other]!.ret! >= call), index];
    }
  }
  return pairs;
}

function text(value: Element | undefined): string {
  return String(value);
}
