/**
 * One document in the store, with its versions. While it is being read or edited, the document is _open_, or decoded in
 * memory. Otherwise only a reference to its _stored form_ on disk remains, which is about half the size of a Yjs
 * update.
 *
 * Versions are a chain of reverse deltas that leads back from the stored form, so they take space only for deleted
 * content.
 */

import type { ValueRef } from "@quorate/consensus";
import {
  contentMemoryOf,
  Doc,
  docBefore,
  erasureOf,
  joinDeltas,
  load,
  memoryFor,
  memoryOf,
  reverseDelta,
  save,
  saveUncompressed,
} from "@quorate/crdt/document";
import { crc32c } from "@quorate/kernel";

import type { Authorship } from "./authors.ts";
import type { Content, Contents } from "./contents.ts";
import { surplusOf, type Version } from "./versions.ts";

/**
 * The first edit from a new connection saves the document's previous state as a version, unless the last version is
 * younger than this.
 */
const FIRST_EDIT_MS = 60_000;
/** Time between versions while clients edit. */
const VERSION_MS = 600_000;
/** From this size on, compressing a document takes tens of milliseconds. */
const LARGE_BYTES = 256 << 10;
/** Approximate memory of a version, besides its label. */
const VERSION_BYTES = 200;

/** What a snapshot's main row holds about a document. Versions and the number of restores have rows of their own. */
export interface DocumentState {
  readonly name: string;
  readonly schema: number;
  readonly edits: number;
  readonly checksum: number;
  readonly changedMs: number;
  /**
   * A reference to the serialized document on disk. If the document has changed since it was last written, this holds
   * the serialized bytes instead.
   */
  readonly content: Content | Uint8Array;
}

export class StoredDocument {
  readonly name: string;
  /** The highest schema version with which the document has been edited. */
  schema = 0;
  /** Number of edits applied since the document was created or last deleted. */
  edits = 0;
  /** A running checksum of all applied updates, in order. */
  checksum = 0;
  /**
   * Time of the last edit, in milliseconds since 1970. It is moved ahead where that keeps the times of versions unique.
   */
  changedMs = 0;
  /** The kept versions, oldest first. */
  versions: readonly Version[] = [];
  authors: readonly Authorship[] = [];
  /**
   * How often the document has been restored, replaced, written as JSON or deleted. The count reveals conflicts among
   * those.
   */
  restores = 0;
  /** How often the document has been unloaded. */
  unloads = 0;
  /** Whether the document waits to be loaded again, because only the application has its content. */
  isUnloaded = false;
  /**
   * Whether the document was deleted and has not been created again. It then takes no edits, because an editor such as
   * Tiptap puts a paragraph into an emptied document by itself, which would bring the document back.
   */
  isDeleted = false;
  /** The estimated size in bytes: the serialized document as it was last written, plus all updates since. */
  size = 0;
  /** Until this time, a lack of room is no reason to measure the size again. It is not part of the replicated state. */
  nextMeasureMs = 0;
  /**
   * The serialized document from before the latest edits. Old versions are rebuilt by applying deltas backwards from
   * this state. So it stays on disk until the document is written again.
   */
  base: Content | undefined;
  /**
   * The copy on disk that was current before the latest edits. It stays there until the next checkpoint. Another member
   * may ask for it to repair its own damaged copy, because that member has yet to apply those edits.
   */
  former: { readonly stamp: string; readonly ref: ValueRef } | undefined;
  private readonly contents: Contents;
  /** The serialized document on disk, or undefined if the document has changed since it was written. */
  private content: Content | undefined;
  private doc: Doc | undefined;
  /**
   * The estimated memory of the open document's content: as it was last measured, plus what updates have added since.
   * It is undefined if the content has to be measured again.
   */
  private contentBytes: number | undefined;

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

  /**
   * False once the document is deleted or unloaded. A deleted document remains as a tombstone with the ids of its
   * content. Without those ids, a client with an old copy would merge the old content into a new document of the same
   * name.
   */
  get exists(): boolean {
    return this.edits > 0;
  }

  get isStored(): boolean {
    return this.content !== undefined && this.base === undefined;
  }

  get isOpen(): boolean {
    return this.doc !== undefined;
  }

  /** A string that identifies the document's current content. It is the same on all members. */
  get stamp(): string {
    return `${this.edits} ${this.checksum}`;
  }

  /**
   * The reference to the serialized document on disk, or undefined if the document has changed since it was written.
   */
  get storedRef(): ValueRef | undefined {
    return this.content?.ref;
  }

  /** The version with this time, if it is still kept. */
  versionAt(timeMs: number): Version | undefined {
    return this.versions.find((version) => version.timeMs === timeMs);
  }

  /**
   * Returns the decoded document, and loads it from disk if needed. The caller must not change it.
   * @throws ValueLost if this node's disk has lost it.
   */
  open(): Doc {
    this.doc ??= this.content === undefined ? new Doc(this.contents.options) : this.load(this.content);
    return this.doc;
  }

  /**
   * Opens the document, and returns its estimated memory in bytes.
   * @throws ValueLost if this node's disk has lost it.
   */
  memory(): number {
    const doc = this.open();
    return memoryOf(doc, this.size, (this.contentBytes ??= contentMemoryOf(doc)));
  }

  /**
   * Rebuilds one of the {@link versions} as a new document.
   * @throws ValueLost if this node's disk has lost the data.
   */
  read(version: Version): Doc {
    const { contents, versions, base } = this;
    const delta = versions
      .slice(versions.indexOf(version))
      .map(({ content }) => contents.read(content))
      .reduce((older, newer) => joinDeltas(older, newer));
    return docBefore(base === undefined ? this.open() : this.load(base), delta, contents.options);
  }

  /**
   * Merges an update into the document.
   * @throws DocumentError if the update is invalid; the document is unchanged then.
   */
  apply(update: Uint8Array, timeMs: number): void {
    const doc = this.open();
    const added = this.contentBytes === undefined ? 0 : memoryFor(doc, update).contentBytes;
    doc.apply(update);
    if (this.contentBytes !== undefined) this.contentBytes += added;
    this.noteEdit(update, timeMs);
  }

  /** Forgets the document's content and all its versions. */
  unload(timeMs: number): void {
    this.unloads++;
    this.isUnloaded = true;
    if (!this.exists) return;
    const { schema } = this;
    this.clear();
    this.delete(timeMs);
    this.schema = schema;
    this.checksum = 0;
  }

  /** Does the bookkeeping for an update that has been applied. */
  private noteEdit(update: Uint8Array, timeMs: number): void {
    const { content } = this;
    this.content = undefined;
    if (content !== undefined) this.former = { stamp: this.stamp, ref: content.ref };
    if (this.versions.length > 0) this.base ??= content;
    // Free the outdated copy on disk, unless it is `base`, from which old versions are rebuilt.
    if (content !== undefined && content !== this.base) this.contents.release(content);
    this.resize(this.size + update.length);
    this.edits++;
    this.checksum = crc32c(update, 0, update.length, this.checksum);
    // The log's timestamp may not be later than the last version. All entries of a batch share one timestamp, and after
    // a clock was ahead, timestamps stop advancing for a while.
    this.changedMs = Math.max(timeMs, this.nextVersionMs);
  }

  /** The time that a version would get now: that of the last edit, unless an earlier version has taken it. */
  private get nextVersionMs(): number {
    return Math.max(this.changedMs, (this.versions.at(-1)?.timeMs ?? -1) + 1);
  }

  /** Deletes the content and all versions. Returns the update that empties the clients' replicas. */
  delete(timeMs: number): Uint8Array {
    const update = erasureOf(this.open());
    for (const version of this.versions) this.forgetVersion(version);
    this.dropBase();
    this.apply(update, timeMs);
    this.open().freeWaiting();
    // Save and reload the document to free the content, even if the store normally keeps deleted content.
    this.doc = load(save(this.open()), { ...this.contents.options, collects: true });
    // Store it now, so that the size is measured again and the deletion frees quota at once.
    this.store();
    this.edits = 0;
    this.schema = 0;
    this.authors = [];
    return update;
  }

  /** Replaces the content by nothing without reading it, which also works if the document is damaged. */
  clear(): void {
    const { content } = this;
    this.content = undefined;
    if (content !== undefined && content !== this.base) this.contents.release(content);
    this.doc = new Doc(this.contents.options);
    this.contentBytes = undefined;
  }

  /** Frees all that the document holds. It must not be used afterwards. */
  release(): void {
    this.clear();
    for (const version of this.versions) this.forgetVersion(version);
    this.dropBase();
    this.resize(0);
  }

  /** Replaces the document's damaged copy on disk by serializing the open document again. */
  rewrite(): void {
    this.contents.values.replace(this.content!.ref, this.pack());
  }

  /** Keeps an automatic version before an edit, if the document has changed and the last version is old enough. */
  beforeEdit(timeMs: number, isFirst: boolean): void {
    if (!this.exists) return;
    const last = this.versions.at(-1)?.timeMs ?? 0;
    if (this.changedMs <= last) return;
    if (timeMs - last < (isFirst ? FIRST_EDIT_MS : VERSION_MS)) return;
    // Compressing a large document would hold up its first edit after each load. It is not worth that, because the edit
    // makes this copy the `base`, which lasts only until the document is written again.
    if (this.versions.length === 0 && this.size >= LARGE_BYTES) {
      this.content ??= this.contents.add(saveUncompressed(this.open()));
    }
    this.keep("");
  }

  /** Keeps the current state as a version. @throws ValueLost */
  keep(label: string): void {
    this.store();
    const content = this.contents.add(reverseDelta(this.open(), this.open()));
    this.addVersion({ timeMs: this.nextVersionMs, label, content });
    const surplus = surplusOf(this.versions);
    if (surplus !== undefined) this.removeVersion(surplus.timeMs);
  }

  /**
   * Removes a version, if it is still kept. The older ones can still be read, because the next one takes over its
   * delta. @throws ValueLost
   */
  removeVersion(timeMs: number): void {
    // Store the document first. Its size is then exact again, so that the room that we free counts at once.
    this.store();
    const version = this.versionAt(timeMs);
    if (version === undefined) return;
    const at = this.versions.indexOf(version);
    if (at > 0) this.extend(at - 1, this.contents.tryRead(version.content));
    this.forgetVersion(version);
  }

  addVersion(version: Version): void {
    this.versions = [...this.versions, version];
    this.count(version, 1);
  }

  /** Writes the serialized document to disk, unless the copy there is up to date. @throws ValueLost */
  store(): Content {
    if (this.base !== undefined) {
      const [doc, base] = [this.open(), this.contents.tryRead(this.base)];
      this.extend(this.versions.length - 1, base && reverseDelta(load(base, this.contents.options), doc));
      this.dropBase();
    }
    this.content ??= this.contents.add(this.pack());
    return this.content;
  }

  /**
   * Writes the document to disk and frees its memory.
   * @throws ValueLost if this node's disk has lost it.
   */
  close(): void {
    this.store();
    this.doc = undefined;
  }

  /**
   * Returns the document's state for a snapshot. Unsaved changes are returned as bytes and not written to disk, because
   * a snapshot can refer only to disk values that existed when the snapshot began.
   */
  state(): DocumentState {
    const { name, schema, edits, checksum, changedMs } = this;
    // Compressing a large document would hold up the node at each checkpoint, for a copy that the next one replaces.
    const content = this.content ?? (this.size >= LARGE_BYTES ? saveUncompressed(this.open()) : this.pack());
    return { name, schema, edits, checksum, changedMs, content };
  }

  private load(content: Content): Doc {
    return load(this.contents.read(content), this.contents.options);
  }

  /**
   * Each version is stored as a delta that leads back to it from a later state. This method moves the starting point of
   * the delta at index `at` to a still later state. `step` is the delta from the new starting point back to the old
   * one.
   *
   * If either delta is damaged, the result is fetched from another member, so that damage to old versions never holds
   * up an edit.
   */
  private extend(at: number, step: Uint8Array | undefined): void {
    const { contents } = this;
    const version = this.versions[at]!;
    const delta = contents.tryRead(version.content);
    const content =
      delta && step ? contents.add(joinDeltas(delta, step)) : { ...version.content, ref: contents.values.appendLost() };
    this.versions = this.versions.with(at, { ...version, content });
    contents.bytes += content.length - version.content.length;
    this.contents.release(version.content);
  }

  private dropBase(): void {
    const { base } = this;
    this.base = undefined;
    if (base !== undefined) this.contents.release(base);
  }

  private forgetVersion(version: Version): void {
    this.versions = this.versions.filter((each) => each !== version);
    // No later version may get this time, or a repeated call to remove this version would remove that one.
    this.changedMs = Math.max(this.changedMs, version.timeMs + 1);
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
    this.contentBytes = undefined;
    return packed;
  }

  private resize(size: number): void {
    this.contents.bytes += size - this.size;
    this.size = size;
  }
}
