/**
 * The format of a checkpoint file: a header, the records as frames numbered from 0, and a trailer. The trailer holds
 * the number of records and a checksum over all their checksums. Each checkpoint has a random salt of its own, so that
 * no frame of another one is accepted.
 *
 * A checkpoint may have a _spare_: a second file of the same format and salt, with a stand-in for each record. Small
 * records stand in for themselves, so the spare saves everything but the bulk of the checkpoint from damage.
 */

import { crc32c } from "@quorate/kernel";

import { type Files } from "./disk.ts";
import { StorageError } from "./errors.ts";
import { FileWindow, type Pace } from "./file-window.ts";
import { frameBytes, FrameCursor, MAX_RECORD_BYTES, PARTIAL, RECORD, TRAILER, INTACT, writeFrame } from "./frame.ts";
import { type CheckpointFile, decodeHeader, encodeHeader, HEADER_BYTES } from "./layout.ts";

/** Called with each recovered record. The bytes are valid during the call only. */
export type Visitor = (group: number, record: Uint8Array) => void;

/** How far a checkpoint has been read, so that its spare can continue there. */
interface Progress {
  salt: number | undefined;
  /** The number of records that were visited. */
  records: number;
}

/** Encodes a checkpoint's records into slices, the chunks that are written to its file one at a time. */
export class CheckpointEncoder {
  private readonly salt: number;
  private readonly group: number;
  private bytes: Uint8Array;
  private view: DataView;
  private size = 0;
  private count = 0;
  /** Checksum of the checksums of all records so far. */
  private total = 0;

  constructor(salt: number, group: number, sequence: number, sliceBytes: number) {
    this.salt = salt;
    this.group = group;
    this.bytes = new Uint8Array(sliceBytes + 1024);
    this.view = new DataView(this.bytes.buffer);
    this.bytes.set(encodeHeader({ type: "checkpoint", salt, group, argument: sequence }));
    this.size = HEADER_BYTES;
  }

  /** Number of bytes encoded since the last `take`. */
  get sliceBytes(): number {
    return this.size;
  }

  add(record: Uint8Array): void {
    if (record.length > MAX_RECORD_BYTES) {
      const [bytes, limit] = [record.length, MAX_RECORD_BYTES];
      throw new StorageError({ code: "recordTooLarge", bytes, limit });
    }
    const at = this.write(RECORD, this.count, record);
    this.total = crc32c(this.bytes, at, at + 4, this.total);
    this.count++;
  }

  /** Adds the trailer. */
  end(): void {
    const payload = new Uint8Array(4);
    new DataView(payload.buffer).setUint32(0, this.total, true);
    this.write(TRAILER, this.count, payload);
  }

  /** Returns the bytes encoded since the last call. They are valid until the next `add`. */
  take(): Uint8Array {
    const slice = this.bytes.subarray(0, this.size);
    this.size = 0;
    return slice;
  }

  private write(kind: number, sequence: number, payload: Uint8Array): number {
    const at = this.size;
    const needed = at + frameBytes(payload.length);
    if (needed > this.bytes.length) {
      const larger = new Uint8Array(Math.max(needed, this.bytes.length * 2));
      larger.set(this.bytes.subarray(0, at));
      this.bytes = larger;
      this.view = new DataView(larger.buffer);
    }
    const { bytes, view, salt, group } = this;
    this.size = writeFrame(bytes, view, at, salt, kind, group, sequence, payload);
    return at;
  }
}

/**
 * Visits a checkpoint's records. From the first damaged one on, it visits their stand-ins in the spare.
 *
 * @returns Whether the checkpoint is intact.
 * @throws StorageError `corruptCheckpoint` if it is damaged, and has no intact spare.
 */
export async function recoverCheckpoint(
  files: Files,
  [path, spare]: readonly [string, string | undefined],
  named: CheckpointFile,
  visitor: Visitor,
): Promise<boolean> {
  const progress: Progress = { salt: undefined, records: 0 };
  try {
    await readCheckpoint(files, path, named, visitor, { progress });
    return true;
  } catch (error) {
    if (spare === undefined || !isDamage(error)) throw error;
    await readCheckpoint(files, spare, named, visitor, { progress }).catch((second: unknown) => {
      throw isDamage(second) ? error : second;
    });
    return false;
  }
}

function isDamage(error: unknown): boolean {
  return error instanceof StorageError && error.code === "corruptCheckpoint";
}

/**
 * Reads a checkpoint or a spare to the end, visiting its records in order.
 *
 * @throws StorageError `corruptCheckpoint` at the first damaged byte.
 */
export async function readCheckpoint(
  files: Files,
  path: string,
  named: CheckpointFile,
  visitor: Visitor,
  { pace, progress = { salt: undefined, records: 0 } }: { pace?: Pace; progress?: Progress } = {},
): Promise<void> {
  const file = await files.open(path, "read");
  try {
    const window = new FileWindow(file, await file.size(), pace);
    await window.load(0, HEADER_BYTES);
    const header = decodeHeader(window.bytes, "checkpoint", path);
    if (
      header?.group !== named.group ||
      header.argument !== named.sequence ||
      (progress.salt ??= header.salt) !== header.salt
    ) {
      throw new StorageError({ code: "corruptCheckpoint", path, offset: 0 });
    }
    const damage = await readRecords(window, header.salt, named.group, visitor, progress);
    if (damage !== undefined) {
      throw new StorageError({ code: "corruptCheckpoint", path, offset: damage });
    }
  } finally {
    await file.close();
  }
}

/** Visits the records; returns the offset of damage, or undefined if there is none. */
async function readRecords(
  window: FileWindow,
  salt: number,
  group: number,
  visitor: Visitor,
  progress: Progress,
): Promise<number | undefined> {
  const cursor = new FrameCursor();
  let [offset, count, total] = [HEADER_BYTES, 0, 0];
  for (;;) {
    const at = offset - window.start;
    const status = cursor.read(window.bytes, window.view, at, window.size - offset, salt);
    if (status === PARTIAL) {
      if (await window.extend(offset, cursor.size)) continue;
      return offset;
    }
    if (status !== INTACT || cursor.sequence !== count || cursor.group !== group) return offset;
    offset += cursor.size;
    if (cursor.kind === TRAILER) {
      const good = cursor.payloadEnd - cursor.payloadStart === 4 && offset === window.size;
      const claimed = good ? window.view.getUint32(cursor.payloadStart, true) : -1;
      return claimed === total ? undefined : offset - cursor.size;
    }
    if (cursor.kind !== RECORD) return offset - cursor.size;
    total = crc32c(window.bytes, at, at + 4, total);
    if (++count <= progress.records) continue;
    progress.records = count;
    visitor(group, window.bytes.subarray(cursor.payloadStart, cursor.payloadEnd));
  }
}
