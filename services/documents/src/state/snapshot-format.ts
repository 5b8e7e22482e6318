/**
 * Snapshots of a document store. Opening one copies no content: a document is encoded when its row is written, or
 * before it changes or is stored if that comes first. Rows have references in place of stored forms, except those of
 * open documents with changes that are not on disk.
 */

import { type RowSink, type RowSource, unknownRow, type Values } from "@quorate/consensus";
import {
  bytes,
  list,
  MalformedInput,
  type Reader,
  struct,
  text,
  uint,
  type Writer,
} from "@quorate/kernel";

import type { Authorship } from "./authors.ts";
import { Changes, type PendingChange } from "./changes.ts";
import type { Content, Contents } from "./contents.ts";
import { PartialCommands, type StoredPart } from "./partial-commands.ts";
import { type Revocation, Revocations } from "./revocations.ts";
import { type DocumentState, StoredDocument } from "./stored-document.ts";
import type { Version } from "./versions.ts";

const FORMAT = 1;
/** Kinds of rows; 3 is retired, and 4 is the end of every snapshot. They are stored on disks, so never renumber them. */
const CHANGED_DOCUMENT = 2;
/** The number of restores of the document before it. Absent for 0. */
const RESTORES = 5;
/** A part of a command that is not complete. */
const PART = 6;
const DOCUMENT = 7;
/** A version of the document before it. */
const VERSION = 8;
/** The stored form at which the versions of the document before it start, if that has changed since. */
const BASE = 9;
/** The authors of the document before it. Absent without any. */
const AUTHORS = 20;
const PENDING_CHANGE = 21;
/** The version of the last change. */
const LAST_CHANGE = 22;
const REVOCATION = 23;

const authorsCodec = list(struct<Authorship>({ user: text, timeMs: uint }));
const changeCodec = struct<PendingChange>({
  name: text,
  version: uint,
  users: list(struct<PendingChange["users"][number]>({ user: text, version: uint })),
});
const revocationCodec = struct<Revocation>({ user: text, epoch: uint, timeMs: uint });

const partCodec = struct<StoredPart>({ id: uint, index: uint, timeMs: uint, bytes });

const contentCodec = struct<Content>({ ref: uint, length: uint });

/** The fields of rows, before their content. */
const documentCodec = struct<Omit<DocumentState, "content">>({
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
  readonly authors: readonly Authorship[];
  readonly base: Content | undefined;
}

export class DocumentRows implements RowSource {
  readonly format: number = FORMAT;
  private readonly count: number;
  /** Documents without a row so far that have not changed since the snapshot was opened. */
  private readonly unchanged: Set<StoredDocument>;
  /** One iterator for all rows: a new one would pass all deleted entries again. */
  private readonly rest: IterableIterator<StoredDocument>;
  /** The earlier states of those that have. */
  private readonly captured: Row[] = [];
  /** Versions of the last document that are still to be written. */
  private versions: readonly Version[] = [];
  /** Restores of the last document, until their row is written. */
  private restores = 0;
  /** The same for its authors. */
  private authors: readonly Authorship[] = [];
  /** The same for its base. */
  private base: Content | undefined;
  private readonly parts: StoredPart[];
  private readonly changes: PendingChange[];
  /** 0 once its row is written. */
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
    this.revocations = [...revocations.byUser.values()];
    this.onClose = onClose;
  }

  /** Must be called before the document changes or is stored. */
  capture(document: StoredDocument): void {
    if (this.unchanged.delete(document)) this.captured.push(rowOf(document));
  }

  writeHeader(): void {
    // Everything is in rows.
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

  /** The rows after the documents. */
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
  const { versions, restores, authors, base } = document;
  return { state, versions, restores, authors, base };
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
    // Empty.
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
      last.addVersion({ timeMs, label, content: contentCodec.read(reader) });
    } else if (kind === RESTORES && last !== undefined) {
      last.restores = uint.read(reader);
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
      // The reader's bytes are overwritten later.
      this.partial.add({ ...part, bytes: part.bytes.slice() });
    } else throw unknownRow(kind);
  }

  readEnd(reader: Reader): void {
    if (uint.read(reader) !== this.documents.size)
      throw new MalformedInput("the snapshot has fewer or more documents than it states");
  }
}
