/**
 * Classifies what an update would change for users. This is needed because even a client that only displays a document
 * sends updates: Yjs deletes redundant format marks on its own after concurrent formatting.
 */

import { assign, isLiveMark, sameAttributes } from "../core/attributes.ts";
import type { Sequence } from "../core/branch.ts";
import type { Doc } from "../core/doc.ts";
import { type Mark, NONE } from "../core/items.ts";
import type { Store } from "../core/store.ts";
import type { Value } from "../wire/any.ts";
import type { Bytes } from "../wire/input.ts";
import { idsIn } from "../wire/updates.ts";

/**
 * What an update changes. `none`: it deletes nothing but redundant format marks, if anything. `formatting`: it only
 * deletes format marks. `content`: anything else.
 */
export type Effect = "none" | "formatting" | "content";

/**
 * The effect that an update would have on a document, which stays unchanged. @throws DocumentError `malformed` or
 * `too-large`.
 */
export function effectOf({ store }: Doc, update: Bytes): Effect {
  const { structs, deletes } = idsIn([update]);
  for (const [client, ranges] of [...structs, ...deletes]) {
    if (ranges.at(-2)! + ranges.at(-1)! > (store.knownLog(client)?.next ?? 0)) return "content";
  }
  const marks = new Set<number>();
  for (const [client, ranges] of deletes) {
    const log = store.knownLog(client)!;
    for (let i = 0; i < ranges.length; i += 2) {
      for (let at = store.at(log, ranges[i]!); at < log.count; at++) {
        const item = log.items[at]!;
        if (store.clock[item]! >= ranges[i]! + ranges[i + 1]!) break;
        if (isLiveMark(store, item)) marks.add(item);
        else if (!store.isDeleted(item)) return "content";
      }
    }
  }
  const texts = new Set([...marks].map((mark) => store.sequenceOf(mark)));
  return [...texts].every((text) => areRedundant(store, text, marks)) ? "none" : "formatting";
}

/** Whether deleting these format marks would leave the attributes of all visible text unchanged. */
function areRedundant(store: Store, text: Sequence, marks: ReadonlySet<number>): boolean {
  const [before, after] = [new Map<string, Value>(), new Map<string, Value>()];
  for (let item = text.first; item !== NONE; item = store.next[item]!) {
    if (isLiveMark(store, item)) {
      // The cast is safe, because a format item's content is always a `Mark`.
      const mark = store.content[item] as Mark;
      assign(before, mark);
      if (!marks.has(item)) assign(after, mark);
    } else if (store.visible(item) > 0 && !sameAttributes(before, after)) return false;
  }
  return true;
}
