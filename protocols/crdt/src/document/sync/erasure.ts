/** Deletes a document for good, also from copies that are offline. */

import { type Doc } from "../core/doc.ts";
import { clocksOf, writeDeleteSet, written } from "../wire/encode.ts";
import { idsIn } from "../wire/updates.ts";
import { writeUint } from "../wire/wire.ts";

/**
 * An update that deletes everything in a document, and what waits for missing updates. The ids stay, so that a copy
 * that still has the content is emptied by the next exchange, instead of bringing it back.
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
