/**
 * Snapshots of a document store. Opening one copies no content: a document is encoded when its row is written, or
 * before it changes or is stored if that comes first. Rows have references in place of stored forms, except those of
 * open documents with changes that are not on disk.
 */

import type { RowSink, RowSource, Values } from "@quorate/consensus";
import {
  bytes,
  MalformedInput,
  type Reader,
  struct,
  text,
  uint,
  type Writer,
} from "@quorate/kernel";

import { type Content, Contents } from "./contents.ts";
import { PartialCommands, type StoredPart } from "./partial-commands.ts";
import { type DocumentState, StoredDocument } from "./stored-document.ts";
import type { Version } from "./versions.ts";

const FORMAT = 1;
/** Kinds of rows; 4 is the end of every snapshot. Stored on disks: append, never renumber. */
const CHANGED_DOCUMENT = 2;
/** A version of the document before it, with its bytes: only in backups of earlier builds. */
const COPIED_VERSION = 3;
/** The number of restores of the document before it. Absent for 0. */
const RESTORES = 5;
/** A part of a command that is not complete. */
const PART = 6;
const DOCUMENT = 7;
/** A version of the document before it. */
const VERSION = 8;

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
  private readonly parts: StoredPart[];
  private readonly onClose: (rows: DocumentRows) => void;

  constructor(
    documents: Iterable<StoredDocument>,
    parts: StoredPart[],
    onClose: (rows: DocumentRows) => void,
  ) {
    this.unchanged = new Set(documents);
    this.rest = this.unchanged.values();
    this.count = this.unchanged.size;
    this.parts = parts;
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
    const [version, ...rest] = this.versions;
    if (version !== undefined) {
      this.versions = rest;
      versionCodec.write(writer, version);
      contentCodec.write(writer, version.content);
      return VERSION;
    }
    const row = this.captured.pop() ?? this.takeUnchanged();
    if (row === undefined) return undefined;
    this.versions = row.versions;
    this.restores = row.restores;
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

  private takeUnchanged(): Row | undefined {
    const next = this.rest.next();
    if (next.done === true) return undefined;
    this.unchanged.delete(next.value);
    return rowOf(next.value);
  }
}

function rowOf(document: StoredDocument): Row {
  return { state: document.state(), versions: document.versions, restores: document.restores };
}

export class DocumentReader implements RowSink {
  readonly format: number = FORMAT;
  readonly contents: Contents = new Contents();
  readonly values: Values = this.contents.values;
  readonly documents: Map<string, StoredDocument> = new Map();
  readonly partial: PartialCommands = new PartialCommands();
  private last: StoredDocument | undefined;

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
    } else if ((kind === VERSION || kind === COPIED_VERSION) && last !== undefined) {
      const { timeMs, label } = versionCodec.read(reader);
      const content =
        kind === VERSION ? contentCodec.read(reader) : contents.add(bytes.read(reader));
      last.addVersion({ timeMs, label, content });
    } else if (kind === RESTORES && last !== undefined) {
      last.restores = uint.read(reader);
    } else if (kind === PART) {
      const part = partCodec.read(reader);
      // The reader's bytes are overwritten later.
      this.partial.add({ ...part, bytes: part.bytes.slice() });
    } else throw new MalformedInput("a row of a later release");
  }

  readEnd(reader: Reader): void {
    if (uint.read(reader) !== this.documents.size)
      throw new MalformedInput("documents are missing");
  }
}
