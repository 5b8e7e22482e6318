/**
 * The documents of which the structure is in memory, which takes up to forty times the bytes of the stored form. Those that
 * were not used for longest are closed when all together take too much.
 */

import { type Doc, memoryOf } from "@quorate/crdt/document";

import type { StoredDocument } from "./stored-document.ts";

interface Use {
  bytes: number;
  /** Number of uses of all documents at the last one of this. */
  at: number;
}

export class OpenDocuments {
  /** Bytes of memory for all open documents. */
  readonly limit: number;
  private readonly uses = new Map<StoredDocument, Use>();
  private readonly beforeClose: (document: StoredDocument) => void;
  private count = 0;
  /** Their estimated memory. */
  bytes = 0;

  /** @param beforeClose - Called for each document that is about to be closed. */
  constructor(limit: number, beforeClose: (document: StoredDocument) => void) {
    this.limit = limit;
    this.beforeClose = beforeClose;
  }

  all(): IterableIterator<StoredDocument> {
    return this.uses.keys();
  }

  /** The document, only for reading. Others are closed if all together are too large. */
  open(document: StoredDocument): Doc {
    const doc = document.open();
    let use = this.uses.get(document);
    if (use === undefined) this.uses.set(document, (use = { bytes: 0, at: 0 }));
    const bytes = memoryOf(doc, document.size);
    this.bytes += bytes - use.bytes;
    use.bytes = bytes;
    use.at = ++this.count;
    if (this.bytes > this.limit) this.closeOthers(document);
    return doc;
  }

  /** Keeps only the stored form, on disk. */
  close(document: StoredDocument): void {
    this.beforeClose(document);
    document.close();
    this.bytes -= this.uses.get(document)?.bytes ?? 0;
    this.uses.delete(document);
  }

  /** Closes the documents that were not used for longest. Not only one, since finding them takes time. */
  private closeOthers(current: StoredDocument): void {
    const all = [...this.uses].toSorted(([, one], [, other]) => one.at - other.at);
    for (const [document] of all) {
      if (document === current || this.bytes <= this.limit / 2) return;
      this.close(document);
    }
  }
}
