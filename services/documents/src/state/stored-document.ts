/**
 * A document and its versions. While it is read or edited, its structure is in memory; otherwise only its stored form
 * is, which takes about half of the bytes of a Yjs update.
 */

import { Doc, type DocOptions, erasureOf, load, save } from "@quorate/crdt/document";
import { crc32c } from "@quorate/kernel";

import type { Version } from "./commands.ts";
import { thinned } from "./versions.ts";

/**
 * The store never writes, so the id does not matter. It sends no deletions of redundant marks either: each client
 * makes those itself.
 */
const OPTIONS: DocOptions = { client: 0, cleansUp: false, pendingBytes: Number.MAX_SAFE_INTEGER };

/** A version is kept before the first edit of a connection, but not more often than this. */
const FIRST_EDIT_MS = 60_000;
/** Time between versions while clients edit. */
const VERSION_MS = 600_000;

/** What a snapshot has of a document, besides its versions and the number of its restores. */
export interface DocumentState {
  readonly name: string;
  readonly schema: number;
  readonly edits: number;
  readonly checksum: number;
  readonly changedMs: number;
  readonly packed: Uint8Array;
}

export class StoredDocument {
  readonly name: string;
  /** The highest schema version of an edit. */
  schema = 0;
  /** Number of applied edits since it was created, or deleted. */
  edits = 0;
  /** Of all applied updates, in their order. */
  checksum = 0;
  /** Time of the last edit, in milliseconds since 1970. */
  changedMs = 0;
  versions: readonly Version[] = [];
  /** Number of restores. A deletion does not reset it. */
  restores = 0;
  /** The stored form, unless the document has changed since. */
  private packed: Uint8Array | undefined;
  private doc: Doc | undefined;
  /** Bytes of the stored form when it was last written, and of the updates since. */
  size = 0;

  constructor(name: string, state?: DocumentState) {
    this.name = name;
    if (state === undefined) return;
    this.schema = state.schema;
    this.edits = state.edits;
    this.checksum = state.checksum;
    this.changedMs = state.changedMs;
    this.packed = state.packed;
    this.size = state.packed.length;
  }

  /** Estimated bytes in memory, versions included. */
  get bytes(): number {
    let { size } = this;
    for (const { packed } of this.versions) size += packed.length;
    return size;
  }

  /** A deleted document keeps the ids of its content: otherwise, any old copy would bring it back. */
  get exists(): boolean {
    return this.edits > 0;
  }

  get isOpen(): boolean {
    return this.doc !== undefined;
  }

  /** The version with this time, if it is still kept. */
  versionAt(timeMs: number): Version | undefined {
    return this.versions.find((version) => version.timeMs === timeMs);
  }

  /** The document, only for reading. */
  open(): Doc {
    this.doc ??= this.packed === undefined ? new Doc(OPTIONS) : load(this.packed, OPTIONS);
    return this.doc;
  }

  /** @throws DocumentError if the update is invalid; the document is unchanged then. */
  apply(update: Uint8Array, timeMs: number): void {
    this.open().apply(update);
    this.packed = undefined;
    this.size += update.length;
    this.edits++;
    this.checksum = crc32c(update, 0, update.length, this.checksum);
    // A version is identified by its time. That of the log is the same for a batch, and stands still after a clock was ahead.
    this.changedMs = Math.max(timeMs, (this.versions.at(-1)?.timeMs ?? -1) + 1);
  }

  /** Deletes the content and all versions. Returns the update for copies. */
  delete(timeMs: number): Uint8Array {
    const update = erasureOf(this.open());
    this.apply(update, timeMs);
    this.open().freeWaiting();
    // Measures the size again: a deletion makes room at once.
    this.pack();
    this.edits = 0;
    this.schema = 0;
    this.versions = [];
    return update;
  }

  /** Keeps a version before an edit, if it is time for one. */
  beforeEdit(timeMs: number, isFirst: boolean): void {
    if (!this.exists) return;
    const last = this.versions.at(-1)?.timeMs ?? 0;
    if (this.changedMs <= last) return;
    if (timeMs - last >= (isFirst ? FIRST_EDIT_MS : VERSION_MS)) this.keep("");
  }

  /** Keeps the current state as a version. */
  keep(label: string): void {
    const version = { timeMs: this.changedMs, label, packed: this.pack() };
    this.versions = thinned([...this.versions, version]);
  }

  /** The stored form of the current state. */
  pack(): Uint8Array {
    this.packed ??= save(this.open());
    this.size = this.packed.length;
    return this.packed;
  }

  /** Keeps only the stored form in memory. */
  close(): void {
    this.pack();
    this.doc = undefined;
  }

  state(): DocumentState {
    const { name, schema, edits, checksum, changedMs } = this;
    return { name, schema, edits, checksum, changedMs, packed: this.pack() };
  }
}
