/**
 * Replaces a document's whole content in a way that several replicas can carry out independently.
 *
 * An ordinary edit will not do, because each replica would insert the content under its own client id, and the merged
 * document would have it once for each of them. Here the client ids are derived from everything on which the inserted
 * items depend. Replicas that insert the same content therefore create the very same items, which merge into one.
 */

import { crc32c, utf8 } from "@quorate/kernel";

import { Doc } from "../core/doc.ts";
import { NONE } from "../core/items.ts";
import { erasureOf } from "../sync/erasure.ts";
import { idsOf } from "../sync/ids.ts";
import { mergeUpdates } from "../wire/updates.ts";
import { revertRoots, type RootParts } from "./revert.ts";

/**
 * Returns an update that deletes everything in `doc` and inserts the content of `wanted`, which may be an earlier state of
 * `doc` or an unrelated document. If several replicas replace their content by the same one, it appears once after they
 * have merged, even if they had different edits before. For that, a replica that already shows the content must replace it
 * too, because it may have it under ids that the others do not know.
 * @example
 * doc.apply(replacementOf(doc, backup));
 */
export function replacementOf(doc: Doc, wanted: Doc): Uint8Array {
  const taken = new Set(idsOf(doc).structs.keys());
  /** Skips the ids of earlier replacements. Those are deleted along with the rest, so only the latest one is shown. */
  const unusedId = (hash: number): number => {
    let id = hash;
    while (taken.has(id)) id = (id + 1) >>> 0;
    taken.add(id);
    return id;
  };
  const hash = crc32c(rewritten(wanted, 0, "all"));
  // The children of the roots are inserted without neighbours, so they do not depend on what `doc` has.
  const updates = [erasureOf(doc), rewritten(wanted, unusedId(hash), "children")];

  // A key's new value must name the old one as its neighbour, or it could lose against that deleted value. Replicas
  // with different old values thus need different ids. That doubles nothing, because a key shows only one value.
  const neighbours = utf8(JSON.stringify(lastValuesOf(doc, wanted)));
  const copy = emptyDoc(unusedId(crc32c(neighbours, 0, neighbours.length, hash)));
  copy.apply(doc.encode());
  copy.apply(updates[0]!);
  copy.onUpdate((update) => updates.push(update));
  revertRoots(copy, wanted, "keys");
  return mergeUpdates(updates);
}

/** Returns a document's content without its history, as if one client had written it into an empty document. */
function rewritten(doc: Doc, client: number, parts: RootParts): Uint8Array {
  const fresh = emptyDoc(client);
  revertRoots(fresh, doc, parts);
  return fresh.encode();
}

/** Lists the id of the last value that `doc` has had under each key of the roots of `wanted`. */
function lastValuesOf({ store }: Doc, wanted: Doc): readonly string[] {
  const ids: string[] = [];
  for (const [name, root] of wanted.store.roots) {
    for (const key of root.keys?.keys() ?? []) {
      const last = store.roots.get(name)?.keys?.get(key)?.last ?? NONE;
      if (last === NONE) continue;
      const { client, clock, length } = store.spanOf(last);
      ids.push(`${store.logs[client]!.id} ${clock + length}`);
    }
  }
  return ids.toSorted();
}

function emptyDoc(client: number): Doc {
  return new Doc({ client, cleansUp: false, pendingBytes: Number.MAX_SAFE_INTEGER });
}
