/** Between a text field and a replica: what the reader has typed, and where the caret belongs after a remote update. */

import type { CharacterId, Item } from "@quorate/specs/crdt-text";

/** Replaces `remove` UTF-16 units at `index` by `insert`. */
export interface Change {
  readonly index: number;
  readonly remove: number;
  readonly insert: string;
}

/**
 * The one replacement that turns a text into another. It splits no surrogate pair.
 *
 * @param caret - Where it ends in `after`, if known: the texts do not show which of two equal letters is new.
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

/** The position of a caret after a change. It stays with the character on its left. */
export function moved(caret: number, { index, remove, insert }: Change): number {
  return caret <= index ? caret : Math.max(caret - remove, index) + insert.length;
}

/** The id of the visible character before a position. At the start, one of no client. */
export function idBefore(items: readonly Item[], index: number): CharacterId {
  let left = index;
  for (const { client, clock, text, isDeleted } of items) {
    if (isDeleted) continue;
    if (left > 0 && left <= text.length) return { client, clock: clock + left - 1 };
    left -= text.length;
  }
  return { client: 0, clock: 0 };
}
