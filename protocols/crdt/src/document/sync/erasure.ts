/** Deletes a document's content permanently, even from replicas that are offline at the time. */

import { type Doc } from "../core/doc.ts";
import { clocksOf, writeDeleteSet, written } from "../wire/encode.ts";
import { idsIn } from "../wire/updates.ts";
import { writeUint } from "../wire/wire.ts";

/**
 * Returns an update that deletes everything in a document, including its pending structs. The ids remain as tombstones,
 * so a replica that still has the content is emptied by its next sync instead of bringing the content back.
 */
export function erasureOf(doc: Doc): Uint8Array {
  const clocks = clocksOf(doc.store);
  for (const [client, ranges] of idsIn(doc.waiting()).structs) {
    for (let i = 0; i < ranges.length; i += 2) {
      clocks.set(client, Math.max(clocks.get(client) ?? 0, ranges[i]! + ranges[i + 1]!));
    }
  }
  return written((writer) => {
    writeUint(writer, 0);
    writeDeleteSet(writer, new Map([...clocks].map(([client, next]) => [client, [0, next]])));
  });
}
