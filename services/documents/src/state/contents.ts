/** The stored forms of documents and versions, as written by `save` of `@quorate/crdt/document`. They are values on disk. */

import { type ValueRef, Values } from "@quorate/consensus";

/** A stored form. A document and its versions may share one. */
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
