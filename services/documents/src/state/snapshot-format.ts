/**
 * Snapshots of a document store. Opening one copies no content: a document is encoded when its row is written, or
 * before its next change if that comes first.
 */

import type { RowSink, RowSource } from "@quorate/consensus";
import {
  bytes,
  type Codec,
  MalformedInput,
  type Reader,
  struct,
  text,
  uint,
  type Writer,
} from "@quorate/kernel";

import { type Version, versionCodec } from "./commands.ts";
import { PartialCommands, type StoredPart } from "./partial-commands.ts";
import { type DocumentState, StoredDocument } from "./stored-document.ts";

const FORMAT = 1;
/** Kinds of rows; 4 is the end of every snapshot. Stored on disks: append, never renumber. */
const DOCUMENT = 2;
/** A version of the document before it. */
const VERSION = 3;
/** The number of restores of the document before it. Absent for 0. */
const RESTORES = 5;
/** A part of a command that is not complete. */
const PART = 6;

const partCodec = struct<StoredPart>({ id: uint, index: uint, timeMs: uint, bytes });

const stateCodec: Codec<DocumentState> = struct<DocumentState>({
  name: text,
  schema: uint,
  edits: uint,
  checksum: uint,
  changedMs: uint,
  packed: bytes,
});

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

  /** Must be called before a change of the document. */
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
      return VERSION;
    }
    const row = this.captured.pop() ?? this.takeUnchanged();
    if (row === undefined) return undefined;
    this.versions = row.versions;
    this.restores = row.restores;
    stateCodec.write(writer, row.state);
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
  readonly documents: Map<string, StoredDocument> = new Map();
  readonly partial: PartialCommands = new PartialCommands();
  private last: StoredDocument | undefined;

  readHeader(): void {
    // Empty.
  }

  readRow(kind: number, reader: Reader): void {
    if (kind === DOCUMENT) {
      const state = stateCodec.read(reader);
      // The reader's bytes are overwritten later.
      this.last = new StoredDocument(state.name, { ...state, packed: state.packed.slice() });
      this.documents.set(state.name, this.last);
    } else if (kind === VERSION && this.last !== undefined) {
      const version = versionCodec.read(reader);
      const copied = { ...version, packed: version.packed.slice() };
      this.last.versions = [...this.last.versions, copied];
    } else if (kind === RESTORES && this.last !== undefined) {
      this.last.restores = uint.read(reader);
    } else if (kind === PART) {
      const part = partCodec.read(reader);
      this.partial.add({ ...part, bytes: part.bytes.slice() });
    } else throw new MalformedInput("a row of a later release");
  }

  readEnd(reader: Reader): void {
    if (uint.read(reader) !== this.documents.size)
      throw new MalformedInput("documents are missing");
  }
}
