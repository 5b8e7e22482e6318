/**
 * Connects a text field to a CRDT replica. It works out what the reader has typed, and where the caret belongs after a
 * remote update.
 */

import type { CharacterId, Item } from "@quorate/subjects/crdt-text";

/** An edit that replaces `remove` UTF-16 code units at `index` with `insert`. */
export interface Change {
  readonly index: number;
  readonly remove: number;
  readonly insert: string;
}

/**
 * Finds the single replacement that turns `before` into `after`, without splitting a surrogate pair.
 * @param caret - Where the edit ends in `after`, if known. The texts alone do not show which of two equal adjacent
 *   letters is the new one.
 */
export function changeOf(before: string, after: string, caret = 0): Change {
  const [old, now] = [Array.from(before), Array.from(after)];
  const most = Math.min(old.length, Array.from(after.slice(caret)).length);
  let tail = 0;
  while (tail < most && old.at(-1 - tail) === now.at(-1 - tail)) tail++;
  let head = 0;
  while (head + tail < Math.min(old.length, now.length) && old[head] === now[head]) head++;
  return {
    index: old.slice(0, head).join("").length,
    remove: old.slice(head, old.length - tail).join("").length,
    insert: now.slice(head, now.length - tail).join(""),
  };
}

/** Returns a caret's position after a change. The caret sticks to the character on its left. */
export function moved(caret: number, { index, remove, insert }: Change): number {
  return caret <= index ? caret : Math.max(caret - remove, index) + insert.length;
}

/**
 * Returns the id of the visible character before a position. At the start of the text it returns an id with client 0,
 * which no replica uses.
 */
export function idBefore(items: readonly Item[], index: number): CharacterId {
  let left = index;
  for (const { client, clock, text, isDeleted } of items) {
    if (isDeleted) continue;
    if (left > 0 && left <= text.length) return { client, clock: clock + left - 1 };
    left -= text.length;
  }
  return { client: 0, clock: 0 };
}
