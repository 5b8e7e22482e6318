/** Simulates lost sectors under a log: damaged records are replaced by placeholders. */

import type { Substitute } from "./disk.ts";

/** A log record of any consensus engine. If the record holds log entries, `index` is the index of the first. */
interface EntriesRecord {
  readonly type: string;
  readonly index?: unknown;
  readonly entries?: readonly unknown[];
}

/**
 * Adapts a consensus engine's `placeholderOf` function for the simulated disk. It adds the range of log indices that
 * each record covers.
 */
export function substitution<R extends EntriesRecord>(
  placeholderOf: (record: R) => R | undefined,
): (record: R) => Substitute<R> | undefined {
  return (record) => {
    const { index: from, entries } = record;
    if (typeof from !== "number" || entries === undefined || entries.length === 0) return undefined;
    const instead = placeholderOf(record);
    return instead && { record: instead, from, to: from + entries.length };
  };
}
