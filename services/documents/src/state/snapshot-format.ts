/**
 * The snapshot format of the document store. Starting a snapshot copies no content. Each document is encoded when its
 * row is written, or earlier if the document is about to change or be stored (copy on write).
 *
 * Normally the document is already on disk, and its row holds only a reference. If it has changes that are not on disk
 * yet, the row holds the whole serialized document.
 */

import { type RowSink, type RowSource, unknownRow, type Values } from "@quorate/consensus";
import {
  bool,
  bytes,
  type Codec,
  list,
  MalformedInput,
  oneOf,
  option,
  type Reader,
  struct,
  text,
  uint,
  type Writer,
} from "@quorate/kernel";

import type { Authorship } from "./authors.ts";
import { Changes, type PendingChange, type PendingUser } from "./changes.ts";
import type { Content, Contents } from "./contents.ts";
import { PartialCommands, type StoredPart } from "./partial-commands.ts";
import { type Revocation, Revocations } from "./revocations.ts";
import { type DocumentState, StoredDocument } from "./stored-document.ts";
import type { Version } from "./versions.ts";

const FORMAT = 1;
/**
 * The numbers for the kinds of snapshot rows start here. They are stored on disk, so never renumber them. Kind 4
 * marks the end of every snapshot.
 */
const CHANGED_DOCUMENT = 2;
/** A row with the number of times that the preceding document was restored. The row is omitted if that number is 0. */
const RESTORES = 5;
/** A row with one part of an incomplete command. */
const PART = 6;
const DOCUMENT = 7;
/** A row with one version of the preceding document. */
const VERSION = 8;
/**
 * A row with an older serialized state of the preceding document, from which its versions are rebuilt. The row is
 * present only if the document was edited after that state was written to disk.
 */
const BASE = 9;
/** A row with the preceding document's authors. It is omitted if there are none. */
const AUTHORS = 20;
const PENDING_CHANGE = 25;
/** A row with the version number of the last change to any document. */
const LAST_CHANGE = 22;
const REVOCATION = 24;
/**
 * Marks a row that says how often the preceding document was unloaded, and whether it is unloaded now. A document that
 * was never unloaded has no such row.
 */
const UNLOADS = 31;
/** A row without fields, which marks the preceding document as deleted. */
const DELETED = 32;

export const authorsCodec: Codec<readonly Authorship[]> = list(struct<Authorship>({ user: text, timeMs: uint }));
export const changeCodec: Codec<PendingChange> = struct<PendingChange>({
  name: text,
  version: uint,
  users: list(struct<PendingUser>({ user: text, version: uint, context: option(text) })),
});
const revocationCodec = struct<Revocation>({
  scope: oneOf(["user", "document"]),
  name: text,
  epoch: uint,
  timeMs: uint,
});

type Unloads = Pick<StoredDocument, "unloads" | "isUnloaded">;
const unloadsCodec = struct<Unloads>({ unloads: uint, isUnloaded: bool });

const partCodec = struct<StoredPart>({ id: uint, index: uint, timeMs: uint, bytes });

const contentCodec = struct<Content>({ ref: uint, length: uint });

/**
 * Encodes the fields at the start of a document's row, which precede its content. `versionCodec` does the same for a
 * version's row.
 */
export const documentCodec: Codec<Omit<DocumentState, "content">> = struct<Omit<DocumentState, "content">>({
  name: text,
  schema: uint,
  edits: uint,
  checksum: uint,
  changedMs: uint,
});
const versionCodec = struct<Omit<Version, "content">>({ timeMs: uint, label: text });

interface Row {
  readonly state: DocumentState;
  readonly versions: readonly Version[];
  readonly restores: number;
  readonly unloads: Unloads | undefined;
  readonly isDeleted: boolean;
  readonly authors: readonly Authorship[];
  readonly base: Content | undefined;
}

export class DocumentRows implements RowSource {
  readonly format: number = FORMAT;
  private readonly count: number;
  /** The documents that have not been written to the snapshot yet, and have not changed since the snapshot began. */
  private readonly unchanged: Set<StoredDocument>;
  /**
   * One iterator over `unchanged` for the whole snapshot. A new iterator for each row would have to skip all deleted
   * entries again.
   */
  private readonly rest: IterableIterator<StoredDocument>;
  /** The saved states of the documents that changed before their row was written. */
  private readonly captured: Row[] = [];
  /** The versions of the document being written that are not in the snapshot yet. */
  private versions: readonly Version[] = [];
  /** How often the document being written was restored. It is reset to 0 once that number is in the snapshot. */
  private restores = 0;
  /** The unload count and state of the document being written. The field is cleared once they are in the snapshot. */
  private unloads: Unloads | undefined;
  /** Whether the document being written is deleted. It is reset to false once that is in the snapshot. */
  private isDeleted = false;
  /** The authors of the document being written. The list is emptied once they are in the snapshot. */
  private authors: readonly Authorship[] = [];
  /**
   * The older state from which the versions of the document being written are rebuilt (`StoredDocument.base`). It is
   * reset to undefined once it is in the snapshot.
   */
  private base: Content | undefined;
  private readonly parts: StoredPart[];
  private readonly changes: PendingChange[];
  /** The version number of the last change to any document. It is reset to 0 once it is in the snapshot. */
  private lastChange: number;
  private readonly revocations: Revocation[];
  private readonly onClose: (rows: DocumentRows) => void;

  constructor(
    documents: Iterable<StoredDocument>,
    parts: StoredPart[],
    { changes, revocations }: Pick<DocumentReader, "changes" | "revocations">,
    onClose: (rows: DocumentRows) => void,
  ) {
    this.unchanged = new Set(documents);
    this.rest = this.unchanged.values();
    this.count = this.unchanged.size;
    this.parts = parts;
    this.changes = [...changes.pending.values()];
    this.lastChange = changes.version;
    this.revocations = revocations.all();
    this.onClose = onClose;
  }

  /** Saves a document's current state for this snapshot. It must be called before the document changes or is stored. */
  capture(document: StoredDocument): void {
    if (this.unchanged.delete(document)) this.captured.push(rowOf(document));
  }

  writeHeader(): void {
    // The header is empty, because all data is in rows.
  }

  writeRow(writer: Writer): number | undefined {
    const part = this.parts.shift();
    if (part !== undefined) {
      partCodec.write(writer, part);
      return PART;
    }
    if (this.restores > 0) {
      uint.write(writer, this.restores);
      this.restores = 0;
      return RESTORES;
    }
    if (this.unloads !== undefined) {
      unloadsCodec.write(writer, this.unloads);
      this.unloads = undefined;
      return UNLOADS;
    }
    if (this.isDeleted) {
      this.isDeleted = false;
      return DELETED;
    }
    if (this.authors.length > 0) {
      authorsCodec.write(writer, this.authors);
      this.authors = [];
      return AUTHORS;
    }
    if (this.base !== undefined) {
      contentCodec.write(writer, this.base);
      this.base = undefined;
      return BASE;
    }
    const [version, ...rest] = this.versions;
    if (version !== undefined) {
      this.versions = rest;
      versionCodec.write(writer, version);
      contentCodec.write(writer, version.content);
      return VERSION;
    }
    const row = this.captured.pop() ?? this.takeUnchanged();
    if (row === undefined) return this.writeOther(writer);
    this.versions = row.versions;
    this.restores = row.restores;
    this.unloads = row.unloads;
    this.isDeleted = row.isDeleted;
    this.authors = row.authors;
    this.base = row.base;
    documentCodec.write(writer, row.state);
    const { content } = row.state;
    if (content instanceof Uint8Array) {
      bytes.write(writer, content);
      return CHANGED_DOCUMENT;
    }
    contentCodec.write(writer, content);
    return DOCUMENT;
  }

  writeEnd(writer: Writer): void {
    uint.write(writer, this.count);
  }

  close(): void {
    this.onClose(this);
  }

  /**
   * Writes the next of the rows that follow the documents: pending changes, revocations, and the last change's version.
   */
  private writeOther(writer: Writer): number | undefined {
    if (this.changes.length > 0) {
      changeCodec.write(writer, this.changes.pop()!);
      return PENDING_CHANGE;
    }
    if (this.revocations.length > 0) {
      revocationCodec.write(writer, this.revocations.pop()!);
      return REVOCATION;
    }
    if (this.lastChange === 0) return undefined;
    uint.write(writer, this.lastChange);
    this.lastChange = 0;
    return LAST_CHANGE;
  }

  private takeUnchanged(): Row | undefined {
    const next = this.rest.next();
    if (next.done === true) return undefined;
    this.unchanged.delete(next.value);
    return rowOf(next.value);
  }
}

function rowOf(document: StoredDocument): Row {
  const state = document.state();
  const { versions, restores, authors, base, isUnloaded, isDeleted } = document;
  const unloads = document.unloads > 0 ? { unloads: document.unloads, isUnloaded } : undefined;
  return { state, versions, restores, unloads, isDeleted, authors, base };
}

export class DocumentReader implements RowSink {
  readonly format: number = FORMAT;
  readonly contents: Contents;
  readonly values: Values;
  readonly documents: Map<string, StoredDocument> = new Map();
  readonly partial: PartialCommands = new PartialCommands();
  readonly changes: Changes = new Changes();
  readonly revocations: Revocations = new Revocations();
  private last: StoredDocument | undefined;

  constructor(contents: Contents) {
    this.contents = contents;
    this.values = contents.values;
  }

  readHeader(): void {
    // The header is empty, because all data is in rows.
  }

  readRow(kind: number, reader: Reader): void {
    const { contents, last } = this;
    if (kind === DOCUMENT || kind === CHANGED_DOCUMENT) {
      const state = documentCodec.read(reader);
      const content = kind === DOCUMENT ? contentCodec.read(reader) : bytes.read(reader);
      this.last = new StoredDocument(contents, state.name, { ...state, content });
      this.documents.set(state.name, this.last);
    } else if (kind === VERSION && last !== undefined) {
      const { timeMs, label } = versionCodec.read(reader);
      // The first release gave two versions one time if no edit came between them, but the time identifies a version.
      const ownMs = Math.max(timeMs, (last.versions.at(-1)?.timeMs ?? -1) + 1);
      last.addVersion({ timeMs: ownMs, label, content: contentCodec.read(reader) });
    } else if (kind === RESTORES && last !== undefined) {
      last.restores = uint.read(reader);
    } else if (kind === UNLOADS && last !== undefined) {
      Object.assign(last, unloadsCodec.read(reader));
    } else if (kind === DELETED && last !== undefined) {
      last.isDeleted = true;
    } else if (kind === AUTHORS && last !== undefined) {
      last.authors = authorsCodec.read(reader);
    } else if (kind === PENDING_CHANGE) {
      this.changes.set(changeCodec.read(reader));
    } else if (kind === LAST_CHANGE) {
      this.changes.version = uint.read(reader);
    } else if (kind === REVOCATION) {
      this.revocations.set(revocationCodec.read(reader));
    } else if (kind === BASE && last !== undefined) {
      last.base = contentCodec.read(reader);
    } else if (kind === PART) {
      const part = partCodec.read(reader);
      // Copy the bytes, because the reader's buffer is overwritten later.
      this.partial.add({ ...part, bytes: part.bytes.slice() });
    } else throw unknownRow(kind);
  }

  readEnd(reader: Reader): void {
    if (uint.read(reader) !== this.documents.size)
      throw new MalformedInput("the snapshot has fewer or more documents than it states");
  }
}
