/**
 * An undo step. It records the ids that were inserted and deleted, and also text attributes, because these cannot be
 * derived from ids.
 */

import {
  type Changes,
  contains,
  type DeletedText,
  type Formatting,
  type Ranges,
  sortRanges,
  type Span,
  without,
} from "../core/changes.ts";
import type { ClientLog } from "../core/client-log.ts";

export interface Step {
  readonly inserted: Ranges;
  /** The ids that the step deleted, including those that it had inserted itself. */
  readonly deleted: Ranges;
  /** The step's formatting edits, in the order in which they were made. */
  readonly formattings: Formatting[];
  readonly deletedTexts: DeletedText[];
}

/** Creates a step from this replica's changes in the current transaction. */
export function stepOf(changes: Changes): Step {
  return {
    inserted: changes.ownInserted(),
    deleted: changes.ownDeleted(),
    formattings: changes.formattings.slice(),
    deletedTexts: changes.deletedTexts.slice(),
  };
}

/** Adds the changes of a later transaction. */
export function extendStep(step: Step, later: Step): void {
  merge(step.inserted, later.inserted);
  merge(step.deleted, later.deleted);
  for (const formatting of later.formattings) step.formattings.push(formatting);
  for (const text of later.deletedTexts) step.deletedTexts.push(text);
}

function merge(into: Ranges, from: Ranges): void {
  for (const [log, ranges] of from) {
    const all = into.get(log) ?? [];
    for (const value of ranges) all.push(value);
    sortRanges(all);
    into.set(log, all);
  }
}

/**
 * Returns the content that undoing this step restores. That is everything the step deleted, except content that the
 * same step had inserted.
 */
export function restorable({ inserted, deleted }: Step): Span[] {
  return [...deleted].flatMap(([log, ranges]) => spansOf(log, without(ranges, inserted.get(log)?.slice())));
}

/** Whether undoing the step inserts this unit again. */
export function restores({ inserted, deleted }: Step, log: ClientLog, clock: number): boolean {
  return holds(deleted, log, clock) && !holds(inserted, log, clock);
}

export function holds(ranges: Ranges, log: ClientLog, clock: number): boolean {
  const known = ranges.get(log);
  return known !== undefined && contains(known, clock);
}

export function spansOf(log: ClientLog, ranges: readonly number[]): Span[] {
  const spans: Span[] = [];
  for (let i = 0; i < ranges.length; i += 2) {
    spans.push({ client: log.index, clock: ranges[i]!, length: ranges[i + 1]! });
  }
  return spans;
}
