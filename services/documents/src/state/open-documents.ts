/**
 * An LRU cache of the documents that are decoded in memory, where they take up to forty times their stored size. When
 * they exceed the limit together, the least recently used ones are closed.
 */

import type { Doc } from "@quorate/crdt/document";

import type { StoredDocument } from "./stored-document.ts";

export class OpenDocuments {
  /** Bytes of memory for all open documents. */
  readonly limit: number;
  /** The estimated memory of each open document, least recently used first. */
  private readonly uses = new Map<StoredDocument, number>();
  private readonly beforeClose: (document: StoredDocument) => void;
  /** The estimated memory of all open documents. */
  bytes = 0;

  /**
   * Creates an empty cache of at most `limit` bytes.
   * @param beforeClose - Called for each document that is about to be closed.
   */
  constructor(limit: number, beforeClose: (document: StoredDocument) => void) {
    this.limit = limit;
    this.beforeClose = beforeClose;
  }

  all(): IterableIterator<StoredDocument> {
    return this.uses.keys();
  }

  /**
   * Opens a document, which the caller must not change, and marks it as recently used. This may close other documents.
   */
  open(document: StoredDocument): Doc {
    const doc = document.open();
    const bytes = document.memory();
    this.bytes += bytes - (this.uses.get(document) ?? 0);
    this.uses.delete(document);
    this.uses.set(document, bytes);
    if (this.bytes > this.limit) this.closeOthers(document);
    return doc;
  }

  /** Writes a document to disk and frees its memory. */
  close(document: StoredDocument): void {
    this.beforeClose(document);
    document.close();
    this.remove(document);
  }

  /** Stops counting a document as open. */
  remove(document: StoredDocument): void {
    this.bytes -= this.uses.get(document) ?? 0;
    this.uses.delete(document);
  }

  /**
   * Closes the least recently used documents until the cache is within its limit. Closing more would waste memory: each
   * closed document needs a buffer until it is on disk, and the allocator does not return such buffers to the system.
   */
  private closeOthers(current: StoredDocument): void {
    for (const document of this.uses.keys()) {
      if (document === current || this.bytes <= this.limit) return;
      this.close(document);
    }
  }
}
