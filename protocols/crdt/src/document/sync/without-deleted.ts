/** Keeps deleted content out of the updates that a server passes on. */

import type { ClientLog } from "../core/client-log.ts";
import { GC, TOMBSTONE } from "../core/content.ts";
import type { Doc } from "../core/doc.ts";
import type { Store } from "../core/store.ts";
import { byIdDescending, writeDeleteSet, writeLog, written } from "../wire/encode.ts";
import { idsIn, mergeUpdates } from "../wire/updates.ts";
import { writeUint } from "../wire/wire.ts";

/**
 * Returns an update with the same effect as one that `doc` has applied, but without the content that `doc` has freed.
 * An update can have such content because its sender's undo manager has kept it, or because the sender had not heard of
 * the deletion yet.
 */
export function withoutDeleted(doc: Doc, update: Uint8Array): Uint8Array {
  const { store } = doc;
  const { structs, deletes } = idsIn([update]);
  const firstClocks = new Map<ClientLog, number>();
  for (const [client, [clock = Infinity]] of structs) {
    const log = store.knownLog(client);
    if (log !== undefined && clock < log.next) firstClocks.set(log, clock);
  }
  if (!firstClocks.entries().some(([log, clock]) => hasFreed(store, log, clock))) return update;
  const rewritten = written((writer) => {
    writeUint(writer, firstClocks.size);
    for (const log of [...firstClocks.keys()].toSorted(byIdDescending)) {
      writeLog(store, writer, log, firstClocks.get(log)!, log.next);
    }
    writeDeleteSet(writer, deletes);
  });
  // Parts of the update may still wait for missing ones, so the store does not have them yet.
  return doc.isWaiting ? mergeUpdates([rewritten, ...doc.waiting()]) : rewritten;
}

/** Whether any of a client's content from `clock` on has been freed. */
function hasFreed(store: Store, log: ClientLog, clock: number): boolean {
  for (let at = store.at(log, clock); at < log.count; at++) {
    const kind = store.kind(log.items[at]!);
    if (kind === TOMBSTONE || kind === GC) return true;
  }
  return false;
}
