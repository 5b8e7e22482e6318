/**
 * A document and its versions. While it is read or edited, its structure is in memory; otherwise only a
 * reference to its stored form is. That form, on disk, takes about half of the bytes of a Yjs update.
 *
 * Versions are a chain of reverse deltas that begins at the stored form, so they take room only for deleted content.
 */

import {
  Doc,
  docBefore,
  erasureOf,
  joinDeltas,
  load,
  reverseDelta,
  save,
} from "@quorate/crdt/document";
import { crc32c } from "@quorate/kernel";

import type { Authorship } from "./authors.ts";
import type { Content, Contents } from "./contents.ts";
import { surplusOf, type Version } from "./versions.ts";

/** A version is kept before the first edit of a connection, but not more often than this. */
const FIRST_EDIT_MS = 60_000;
/** Time between versions while clients edit. */
const VERSION_MS = 600_000;
/** Approximate memory of a version, besides its label. */
const VERSION_BYTES = 200;

/** What a snapshot has of a document, besides its versions and the number of its restores. */
export interface DocumentState {
  readonly name: string;
  readonly schema: number;
  readonly edits: number;
  readonly checksum: number;
  readonly changedMs: number;
  /** The bytes of the stored form, if the document has changed since it was last on disk. */
  readonly content: Content | Uint8Array;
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
  /** Oldest first. */
  versions: readonly Version[] = [];
  authors: readonly Authorship[] = [];
  /** Number of restores. A deletion does not reset it. */
  restores = 0;
  /** Bytes of the stored form when it was last written, and of the updates since. */
  size = 0;
  /** An outdated stored form, while the delta of the newest version starts there. */
  base: Content | undefined;
  private readonly contents: Contents;
  /** Undefined if the document has changed since it was stored. */
  private content: Content | undefined;
  private doc: Doc | undefined;

  constructor(contents: Contents, name: string, state?: DocumentState) {
    this.contents = contents;
    this.name = name;
    if (state === undefined) return;
    const { content } = state;
    this.schema = state.schema;
    this.edits = state.edits;
    this.checksum = state.checksum;
    this.changedMs = state.changedMs;
    this.content = content instanceof Uint8Array ? contents.add(content) : content;
    this.resize(content.length);
  }

  /** Estimated bytes on disk, versions included. */
  get bytes(): number {
    return this.versions.reduce((sum, { content }) => sum + content.length, this.size);
  }

  /** A deleted document keeps the ids of its content: otherwise, any old copy would bring it back. */
  get exists(): boolean {
    return this.edits > 0;
  }

  get isStored(): boolean {
    return this.content !== undefined && this.base === undefined;
  }

  get isOpen(): boolean {
    return this.doc !== undefined;
  }

  /** The version with this time, if it is still kept. */
  versionAt(timeMs: number): Version | undefined {
    return this.versions.find((version) => version.timeMs === timeMs);
  }

  /** The document, only for reading. @throws ValueLost */
  open(): Doc {
    this.doc ??=
      this.content === undefined ? new Doc(this.contents.options) : this.load(this.content);
    return this.doc;
  }

  /** One of {@link versions}, as a new document. @throws ValueLost */
  read(version: Version): Doc {
    const { contents, versions, base } = this;
    const delta = versions
      .slice(versions.indexOf(version))
      .map(({ content }) => contents.read(content))
      .reduce((older, newer) => joinDeltas(older, newer));
    return docBefore(base === undefined ? this.open() : this.load(base), delta, contents.options);
  }

  /** @throws DocumentError if the update is invalid; the document is unchanged then. */
  apply(update: Uint8Array, timeMs: number): void {
    this.open().apply(update);
    const { content } = this;
    this.content = undefined;
    if (this.versions.length > 0) this.base ??= content;
    // The outdated stored form is kept only while the delta of the newest version starts there.
    if (content !== undefined && content !== this.base) this.contents.release(content);
    this.resize(this.size + update.length);
    this.edits++;
    this.checksum = crc32c(update, 0, update.length, this.checksum);
    // A version is identified by its time. That of the log is the same for a batch, and stands still after a clock was ahead.
    this.changedMs = Math.max(timeMs, (this.versions.at(-1)?.timeMs ?? -1) + 1);
  }

  /** Deletes the content and all versions. Returns the update for copies. */
  delete(timeMs: number): Uint8Array {
    const update = erasureOf(this.open());
    for (const version of this.versions) this.removeVersion(version);
    this.dropBase();
    this.apply(update, timeMs);
    this.open().freeWaiting();
    // Frees the content, also if other deleted content is kept.
    this.doc = load(save(this.open()), { ...this.contents.options, collects: true });
    // Measures the size again: a deletion makes room at once.
    this.store();
    this.edits = 0;
    this.schema = 0;
    this.authors = [];
    return update;
  }

  /** Keeps a version before an edit, if it is time for one. */
  beforeEdit(timeMs: number, isFirst: boolean): void {
    if (!this.exists) return;
    const last = this.versions.at(-1)?.timeMs ?? 0;
    if (this.changedMs <= last) return;
    if (timeMs - last >= (isFirst ? FIRST_EDIT_MS : VERSION_MS)) this.keep("");
  }

  /** Keeps the current state as a version. @throws ValueLost */
  keep(label: string): void {
    this.store();
    const content = this.contents.add(reverseDelta(this.open(), this.open()));
    this.addVersion({ timeMs: this.changedMs, label, content });
    // Oldest first, so that no version is replaced before its removal.
    const surplus = surplusOf(this.versions);
    for (const version of this.versions.filter((each) => surplus.includes(each))) {
      const at = this.versions.indexOf(version);
      if (at > 0) this.extend(at - 1, this.contents.read(version.content));
      this.removeVersion(version);
    }
  }

  addVersion(version: Version): void {
    this.versions = [...this.versions, version];
    this.count(version, 1);
  }

  /** Writes the stored form to the disk, unless it is there. @throws ValueLost */
  store(): Content {
    if (this.base !== undefined) {
      this.extend(this.versions.length - 1, reverseDelta(this.load(this.base), this.open()));
      this.dropBase();
    }
    this.content ??= this.contents.add(this.pack());
    return this.content;
  }

  /** Keeps only the stored form, on disk. @throws ValueLost */
  close(): void {
    this.store();
    this.doc = undefined;
  }

  /** Adds no value, since a snapshot has only those that existed when it was opened. */
  state(): DocumentState {
    const { name, schema, edits, checksum, changedMs } = this;
    return { name, schema, edits, checksum, changedMs, content: this.content ?? this.pack() };
  }

  private load(content: Content): Doc {
    return load(this.contents.read(content), this.contents.options);
  }

  /** Lets the delta of a version start at a later state, from which `step` leads to its start so far. */
  private extend(at: number, step: Uint8Array): void {
    const { contents } = this;
    const version = this.versions[at]!;
    const content = contents.add(joinDeltas(contents.read(version.content), step));
    this.versions = this.versions.with(at, { ...version, content });
    contents.bytes += content.length - version.content.length;
    this.contents.release(version.content);
  }

  private dropBase(): void {
    const { base } = this;
    this.base = undefined;
    if (base !== undefined) this.contents.release(base);
  }

  private removeVersion(version: Version): void {
    this.versions = this.versions.filter((each) => each !== version);
    this.count(version, -1);
    this.contents.release(version.content);
  }

  private count({ content, label }: Version, sign: 1 | -1): void {
    this.contents.bytes += sign * content.length;
    this.contents.indexBytes += sign * (VERSION_BYTES + 2 * label.length);
  }

  private pack(): Uint8Array {
    const packed = save(this.open());
    this.resize(packed.length);
    return packed;
  }

  private resize(size: number): void {
    this.contents.bytes += size - this.size;
    this.size = size;
  }
}
