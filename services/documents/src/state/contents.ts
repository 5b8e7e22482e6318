/**
 * The data that the document store keeps on disk. For each document, that is the output of `save` in
 * `@quorate/crdt/document`, called its _stored form_. For each old version, it is a delta that leads back to that
 * version from a later state.
 */

import { type ValueRef, Values } from "@quorate/consensus";
import type { DocOptions } from "@quorate/crdt/document";

/**
 * A reference to a value on disk, with its length in bytes. The value is a serialized document, or the delta that leads
 * back to one of its versions.
 */
export interface Content {
  readonly ref: ValueRef;
  readonly length: number;
}

/**
 * The documents and versions that one store has on disk, and their total sizes. Each document updates those totals when
 * it changes.
 */
export class Contents {
  readonly values: Values = new Values();
  /** The size on disk of all documents and their versions. */
  bytes = 0;
  /** Estimated memory that all documents take even while they are closed. */
  indexBytes = 0;
  /** The options with which the store opens its documents. */
  readonly options: DocOptions;

  /**
   * Creates an empty set of contents.
   * @param keepsDeleted - Whether deleted content stays in documents. No command's result depends on this.
   */
  constructor(keepsDeleted: boolean) {
    // The store makes no edits of its own, so its client id does not matter. It leaves deleting redundant format marks
    // to the clients.
    const pendingBytes = Number.MAX_SAFE_INTEGER;
    this.options = { client: 0, cleansUp: false, collects: !keepsDeleted, pendingBytes };
  }

  add(packed: Uint8Array): Content {
    return { ref: this.values.append(packed), length: packed.length };
  }

  /** Reads the disk. @throws ValueLost */
  read({ ref }: Content): Uint8Array {
    return this.values.read(ref);
  }

  /** As {@link read}, but returns undefined if the content is damaged. */
  tryRead({ ref }: Content): Uint8Array | undefined {
    return this.values.tryRead(ref);
  }

  release({ ref }: Content): void {
    this.values.release(ref);
  }
}
