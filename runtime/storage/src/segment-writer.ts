/**
 * Manages the segment file that is being written, and prepares the next one.
 *
 * A segment is created under a temporary name, filled with zeros and synced *before* it is renamed. So its header is
 * never torn, and later syncs are fast because they need not update file metadata. It is renamed only when all records
 * before its first sequence number are durable.
 *
 * Writing the zeros doubles the disk traffic. With large batches that costs more than the metadata updates that it
 * saves. The next segment is then created as a sparse file instead, which also reads as zeros.
 */

import { join } from "node:path";

import { type Batch } from "./batch.ts";
import { type Files, type OpenFile } from "./disk.ts";
import { frameBytes, SEAL, writeFrame } from "./frame.ts";
import { encodeHeader, HEADER_BYTES, PREPARED_NAME, segmentName } from "./layout.ts";

const ZEROS_BYTES = 1024 * 1024;
/** Files larger than this are synced in parts, because one large flush would delay the log's own syncs. */
export const FLUSH_BYTES: number = 4 * 1024 * 1024;

/** If the average batch is larger than this, the next segment is created as a sparse file. */
const LARGE_BATCH_BYTES = 32 * 1024;

/** Settings for new segments. */
export interface SegmentSettings {
  readonly files: Files;
  readonly directory: string;
  /** Salt of the checksums of the log. */
  readonly salt: number;
  /** Maximum preallocated size of a segment, in bytes. */
  readonly segmentBytes: number;
  /** Called with the error of a background operation. */
  onFailure(error: unknown): void;
}

/** A segment that is open for writing. */
export interface OpenSegment {
  readonly file: OpenFile;
  /** Preallocated size. */
  readonly capacity: number;
}

/** Creates an empty segment under a temporary name and syncs it. */
export async function prepareSegment(
  settings: Pick<SegmentSettings, "files" | "directory" | "salt">,
  capacity: number,
  isSparse: boolean = false,
): Promise<OpenSegment> {
  const { files, salt } = settings;
  const path = join(settings.directory, PREPARED_NAME);
  const file = await files.open(path, "create");
  try {
    const zeros = new Uint8Array(isSparse ? 1 : Math.min(capacity, ZEROS_BYTES));
    for (let at = isSparse ? capacity - 1 : 0; at < capacity; at += zeros.length) {
      await file.write(zeros, Math.min(zeros.length, capacity - at), at);
      if (capacity > FLUSH_BYTES) await file.sync();
    }
    const header = encodeHeader({ type: "segment", salt, group: 0, argument: capacity });
    await file.write(header, header.length, 0);
    await file.sync();
  } finally {
    await file.close();
  }
  return { file: await files.open(path, "log"), capacity };
}

/** Renames a prepared segment durably. */
export async function nameSegment(
  settings: Pick<SegmentSettings, "files" | "directory">,
  segment: OpenSegment,
  first: number,
): Promise<void> {
  const path = join(settings.directory, segmentName(first));
  await settings.files.rename(segment.file.path, path);
  await settings.files.syncDirectory(settings.directory);
  segment.file.path = path;
}

/** Writes the segments of the log one after another. */
export class SegmentWriter {
  private readonly settings: SegmentSettings;
  private current: OpenSegment;
  /** The first sequence number of the current segment, which is its name. */
  private first: number;
  /** Offset of the next batch. */
  offset: number;
  /** Whether the current segment takes no further records, because it is damaged. */
  isAbandoned = false;
  /** Number of batches written to the current segment since the log was opened. `batchBytes` is their total size. */
  private batches = 0;
  private batchBytes = 0;
  private prepared: Promise<OpenSegment> | undefined;
  /** Resolves when the closing frame of the previous segment is durable. */
  private sealing: Promise<void> = Promise.resolve();

  constructor(settings: SegmentSettings, current: OpenSegment, first: number, offset: number) {
    this.settings = settings;
    this.current = current;
    this.first = first;
    this.offset = offset;
  }

  get file(): OpenFile {
    return this.current.file;
  }

  /**
   * Whether a batch may be written to the current segment. A segment's first batch always fits, because the file can
   * grow beyond its preallocated size. A batch without records always fits too.
   */
  fits(batch: Batch): boolean {
    if (batch.records === 0 || batch.first === this.first) return true;
    return !this.isAbandoned && this.offset + batch.size <= this.current.capacity;
  }

  /** Records that bytes were written. When half of the segment is full, the next one is prepared. */
  advance(bytes: number): void {
    this.offset += bytes;
    this.batches++;
    this.batchBytes += bytes;
    if (this.prepared === undefined && this.offset * 2 > this.current.capacity) void this.prepare();
  }

  /** Switches to a new segment. No write to the current one may be in flight. */
  async roll(first: number): Promise<void> {
    await this.sealing;
    const next = await (this.prepared ?? this.prepare());
    await nameSegment(this.settings, next, first);
    this.prepared = undefined;
    this.sealing = seal(this.current.file, this.offset, this.settings.salt, first);
    this.sealing.catch((error: unknown) => this.settings.onFailure(error));
    this.current = next;
    this.isAbandoned = false;
    this.first = first;
    this.offset = HEADER_BYTES;
    this.batches = 0;
    this.batchBytes = 0;
  }

  /** Closes the files, and removes a prepared segment. No write may be in flight. */
  async close(): Promise<void> {
    await Promise.allSettled([this.sealing]);
    const [prepared] = await Promise.allSettled([this.prepared]);
    await this.current.file.close();
    if (prepared.status === "fulfilled" && prepared.value !== undefined) {
      await prepared.value.file.close();
      await this.settings.files.unlink(prepared.value.file.path);
    }
  }

  /**
   * Starts preparing the next segment. Sizes double up to `segmentBytes`, so that a log with few records stays small.
   */
  private prepare(): Promise<OpenSegment> {
    const capacity = Math.min(this.settings.segmentBytes, this.current.capacity * 2);
    const isSparse = this.batchBytes > this.batches * LARGE_BATCH_BYTES;
    this.prepared = prepareSegment(this.settings, capacity, isSparse);
    this.prepared.catch((error: unknown) => this.settings.onFailure(error));
    return this.prepared;
  }
}

/** Ends a segment with a seal frame, which records that the next segment exists, and closes the file. */
async function seal(file: OpenFile, offset: number, salt: number, first: number): Promise<void> {
  const bytes = new Uint8Array(frameBytes(0));
  writeFrame(bytes, new DataView(bytes.buffer), 0, salt, SEAL, 0, first);
  await file.writeDurably(bytes, bytes.length, offset);
  await file.close();
}
