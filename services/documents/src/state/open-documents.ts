/**
 * The documents of which the structure is in memory, which takes up to forty times the bytes of the stored form. Those that
 * were not used for longest are closed when all together take too much.
 */

import { type Doc, memoryOf } from "@quorate/crdt/document";

import type { StoredDocument } from "./stored-document.ts";

export class OpenDocuments {
  /** Bytes of memory for all open documents. */
  readonly limit: number;
  /** The estimated memory of each, in the order of their last use. */
  private readonly uses = new Map<StoredDocument, number>();
  private readonly beforeClose: (document: StoredDocument) => void;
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
    const bytes = memoryOf(doc, document.size);
    this.bytes += bytes - (this.uses.get(document) ?? 0);
    this.uses.delete(document);
    this.uses.set(document, bytes);
    if (this.bytes > this.limit) this.closeOthers(document);
    return doc;
  }

  /** Keeps only the stored form, on disk. */
  close(document: StoredDocument): void {
    this.beforeClose(document);
    document.close();
    this.bytes -= this.uses.get(document) ?? 0;
    this.uses.delete(document);
  }

  /**
   * Closes the documents that were not used for longest, and no more than necessary: their stored forms wait for the disk
   * in memory that the allocator of the process does not return.
   */
  private closeOthers(current: StoredDocument): void {
    for (const document of this.uses.keys()) {
      if (document === current || this.bytes <= this.limit) return;
      this.close(document);
    }
  }
}
