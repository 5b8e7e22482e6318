/** Detects that two replicas have used the same client id, by finding received structs that contradict known ones. */

import { GC, STRING, TOMBSTONE } from "./content.ts";
import type { Store } from "./store.ts";
import type { ClientLog } from "./client-log.ts";

/**
 * Whether the received items from `first` up to `end` differ from the stored items with the same ids. It compares their
 * kinds and their text, unless the content was freed. An item never changes, so a difference proves that two replicas
 * wrote with the same client id.
 */
export function contradicts(store: Store, log: ClientLog, first: number, end: number): boolean {
  for (let item = first; item < end; item++) {
    const length = store.length[item]!;
    const clock = store.clock[item]!;
    for (let offset = 0; offset < length && clock + offset < log.next;) {
      const known = store.find(log.index, clock + offset);
      const from = clock + offset - store.clock[known]!;
      if (differ(store, item, offset, known, from)) return true;
      offset += store.length[known]! - from;
    }
  }
  return false;
}

function differ(store: Store, a: number, fromA: number, b: number, fromB: number): boolean {
  const kind = store.kind(a);
  const other = store.kind(b);
  if (isFreed(kind) || isFreed(other)) return false;
  if (kind !== other) return true;
  if (kind !== STRING) return false;
  const [left, right] = [store.content[a] as string, store.content[b] as string];
  const count = Math.min(left.length - fromA, right.length - fromB);
  for (let i = 0; i < count; i++) {
    const unit = left.charCodeAt(fromA + i);
    const known = right.charCodeAt(fromB + i);
    // Ignore differences in surrogate halves. If a remote operation has split a pair, the replicas that applied it have
    // U+FFFD there.
    if (unit !== known && !isHalf(unit) && !isHalf(known)) return true;
  }
  return false;
}

function isFreed(kind: number): boolean {
  return kind === GC || kind === TOMBSTONE;
}

function isHalf(unit: number): boolean {
  return (unit >= 0xd800 && unit < 0xe000) || unit === 0xfffd;
}
