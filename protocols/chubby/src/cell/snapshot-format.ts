/** Snapshots of a cell: a header, then one row for each file, session and handle. */

import { type RowSink, type RowSource, unknownRow } from "@quorate/consensus";
import { type Codec, MalformedInput, type Reader, struct, uint, type Writer } from "@quorate/kernel";

import { type FileNode, type Handle, handleCodec, nodeCodec, sessionCodec, type SessionRecord } from "./records.ts";

const FORMAT = 1;
/** The row kinds. The numbers are stored on disk, so never change them. */
const FILE = 2;
const SESSION = 3;
const HANDLE = 5;

interface Header {
  readonly revision: number;
  readonly epoch: number;
}

const headerCodec: Codec<Header> = struct<Header>({ revision: uint, epoch: uint });

export interface CellSnapshot {
  readonly header: Header;
  readonly files: readonly FileNode[];
  readonly sessions: readonly SessionRecord[];
  readonly handles: readonly Handle[];
}

export class CellRows implements RowSource {
  readonly format: number = FORMAT;
  private readonly snapshot: CellSnapshot;
  private next = 0;

  constructor(snapshot: CellSnapshot) {
    this.snapshot = snapshot;
  }

  writeHeader(writer: Writer): void {
    headerCodec.write(writer, this.snapshot.header);
  }

  writeRow(writer: Writer): number | undefined {
    const { files, sessions, handles } = this.snapshot;
    let at = this.next++;
    if (at < files.length) return write(nodeCodec, writer, files[at]!, FILE);
    at -= files.length;
    if (at < sessions.length) return write(sessionCodec, writer, sessions[at]!, SESSION);
    at -= sessions.length;
    if (at < handles.length) return write(handleCodec, writer, handles[at]!, HANDLE);
    return undefined;
  }

  writeEnd(writer: Writer): void {
    uint.write(writer, countOf(this.snapshot));
  }

  close(): void {
    // There is nothing to release: the records are immutable and shared with the cell.
  }
}

export class CellReader implements RowSink, CellSnapshot {
  readonly format: number = FORMAT;
  header: Header = { revision: 0, epoch: 0 };
  readonly files: FileNode[] = [];
  readonly sessions: SessionRecord[] = [];
  readonly handles: Handle[] = [];

  readHeader(reader: Reader): void {
    this.header = headerCodec.read(reader);
  }

  readRow(kind: number, reader: Reader): void {
    if (kind === FILE) {
      const node = nodeCodec.read(reader);
      // Copy the contents, because the row's buffer is reused.
      this.files.push({ ...node, contents: node.contents.slice() });
    } else if (kind === SESSION) this.sessions.push(sessionCodec.read(reader));
    else if (kind === HANDLE) this.handles.push(handleCodec.read(reader));
    else throw unknownRow(kind);
  }

  readEnd(reader: Reader): void {
    if (uint.read(reader) !== countOf(this)) throw new MalformedInput("rows are missing");
  }
}

function write<T>(codec: Codec<T>, writer: Writer, record: T, kind: number): number {
  codec.write(writer, record);
  return kind;
}

function countOf({ files, sessions, handles }: CellSnapshot): number {
  return files.length + sessions.length + handles.length;
}
