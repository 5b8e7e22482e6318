/**
 * Maps the ids of deleted content to the ids of the copies that undo has inserted. Undo steps and cursors still hold
 * the old ids, so they follow this map. That works across several undos, and also if the copies have been split since.
 */

import { type Span } from "./changes.ts";

/** Each replacement takes four numbers in a flat array: old clock, length, new client and new clock. */
const FIELDS = 4;

export class Replacements {
  /** The replacements of each client's units, sorted by old clock. Each unit is replaced at most once. */
  private readonly byClient = new Map<number, number[]>();

  add({ client, clock, length }: Span, newClient: number, newClock: number): void {
    const entries = this.byClient.get(client);
    if (entries === undefined) this.byClient.set(client, [clock, length, newClient, newClock]);
    else entries.splice(firstAfter(entries, clock), 0, clock, length, newClient, newClock);
  }

  /**
   * Undo re-inserts deleted content under new ids, possibly several times. Returns the id ranges that now stand for the
   * content of `span`, in the same order.
   */
  current(span: Span): Span[] {
    const found: Span[] = [];
    const stack = [span];
    for (let top = stack.pop(); top !== undefined; top = stack.pop()) {
      const parts = this.step(top);
      if (parts === null) found.push(top);
      else for (const part of parts.toReversed()) stack.push(part);
    }
    return found;
  }

  /** Returns the direct replacement of a single unit, or null if it has none. */
  next(unit: Span): Span | null {
    return this.step(unit)?.[0] ?? null;
  }

  /** The parts of `span` that are not replaced. */
  remaining(span: Span): Span[] {
    const parts = this.step(span);
    if (parts === null) return [span];
    const { client, clock, length } = span;
    // Keep the parts whose ids still lie within `span`. Content that undo has re-inserted always has ids outside of it.
    return parts.filter((part) => part.client === client && part.clock >= clock && part.clock < clock + length);
  }

  /** Follows one level of replacement for each unit of the span. Returns null if no unit was replaced. */
  private step({ client, clock, length }: Span): Span[] | null {
    const entries = this.byClient.get(client);
    if (entries === undefined) return null;
    const end = clock + length;
    const parts: Span[] = [];
    let at = clock;
    let i = firstAfter(entries, clock);
    // The previous replacement starts before the span but may extend into it.
    if (i > 0 && entries[i - FIELDS]! + entries[i - FIELDS + 1]! > clock) i -= FIELDS;
    if (i === entries.length || entries[i]! >= end) return null;
    for (; i < entries.length && entries[i]! < end; i += FIELDS) {
      const from = Math.max(entries[i]!, at);
      const to = Math.min(entries[i]! + entries[i + 1]!, end);
      if (from > at) parts.push({ client, clock: at, length: from - at });
      const newClock = entries[i + 3]! + from - entries[i]!;
      parts.push({ client: entries[i + 2]!, clock: newClock, length: to - from });
      at = to;
    }
    if (at < end) parts.push({ client, clock: at, length: end - at });
    return parts;
  }
}

/** The index of the first replacement that starts after `clock`. */
function firstAfter(entries: readonly number[], clock: number): number {
  let low = 0;
  let high = entries.length / FIELDS;
  while (low < high) {
    const middle = (low + high) >> 1;
    if (entries[middle * FIELDS]! <= clock) low = middle + 1;
    else high = middle;
  }
  return low * FIELDS;
}
