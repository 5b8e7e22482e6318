/** The stored forms of documents (`save` of `@quorate/crdt/document`) and the deltas of their versions. They are values on disk. */

import { type ValueRef, Values } from "@quorate/consensus";
import type { DocOptions } from "@quorate/crdt/document";

/** A stored form, or a delta. */
export interface Content {
  readonly ref: ValueRef;
  readonly length: number;
}

/** The contents of one state of the store, and the totals that its documents keep current. */
export class Contents {
  readonly values: Values = new Values();
  /** The sum of the documents' `bytes`. */
  bytes = 0;
  /** Estimated memory of all documents while they are closed. */
  indexBytes = 0;
  /** For opening documents. */
  readonly options: DocOptions;

  /** @param keepsDeleted - Whether deleted content stays in documents. No result of a command depends on it. */
  constructor(keepsDeleted: boolean) {
    // The store never writes, so the id does not matter. Each client deletes redundant marks itself.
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

  release({ ref }: Content): void {
    this.values.release(ref);
  }
}
