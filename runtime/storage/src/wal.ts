/**
 * One write-ahead log for all replicated groups of a node. Records are copied into a batch; one
 * write makes the batch durable; records that arrive during the write form the next batch (group
 * commit, DeWitt et al., "Implementation Techniques for Main Memory Database Systems", SIGMOD
 * 1984). One sync covers all waiting records, and no timer delays them.
 *
 * The log does not depend on any protocol. Sequence numbers are consecutive over all groups and the
 * log's own records.
 *
 * Any failure is final. After a failed sync the content of the disk is unknown,
 * and a second sync may succeed without having written (Rebello et al., "Can
 * Applications Recover from fsync Failures?", ATC 2020). The host must restart.
 */

import { randomBytes } from "node:crypto";
import { dirname, join } from "node:path";

import { invariant } from "@quorate/kernel";

import { Batch } from "./batch.ts";
import { type Visitor } from "./checkpoint-file.ts";
import { Checkpointer, type CheckpointRecords } from "./checkpointer.ts";
import { Files } from "./disk.ts";
import { diskError, StorageError } from "./errors.ts";
import type { Pace } from "./file-window.ts";
import { CONTROL_GROUP, frameBytes, MAX_RECORD_BYTES, MAX_PLACEHOLDER_BYTES } from "./frame.ts";
import { Inventory } from "./inventory.ts";
import { HEADER_BYTES, segmentName, type Listing } from "./layout.ts";
import { nodeDisk } from "./node-disk.ts";
import { type Recovered, Recovery } from "./recovery.ts";
import { Retention } from "./retention.ts";
import { scrubLog } from "./scrub.ts";
import { nameSegment, prepareSegment, SegmentWriter } from "./segment-writer.ts";
import { repairTail } from "./tail.ts";
import { newStatistics, type StartTimer, type WalOptions, type WalStatistics } from "./wal-options.ts";

const FIRST_SEGMENT_BYTES = 4 * 1024 * 1024;
const POOLED_BATCHES = 2;
const NOTHING: Uint8Array = new Uint8Array(0);

/**
 * An open write-ahead log. Call `append` for each record and `flush` to write them, and `onDurable` reports when they
 * are on disk.
 */
export class Wal {
  /** Counters for metrics. */
  readonly statistics: WalStatistics = newStatistics();
  /** The paths of the checkpoints that were damaged when the log was opened, so that their spares were read. */
  readonly damagedCheckpoints: readonly string[];
  private readonly options: WalOptions;
  private readonly salt: number;
  private readonly batchBytes: number;
  private readonly idleMarkMs: number;
  private readonly startTimer: StartTimer;
  private readonly retention: Retention;
  /**
   * Collects the records' placeholders, the short stand-ins that recovery returns for damaged records. Each is written
   * a second time further on in the log, so that it survives the loss of its record's sector.
   */
  private readonly inventory: Inventory;
  private readonly segments: SegmentWriter;
  private readonly checkpointer: Checkpointer;
  /** The sequence number of the next record. */
  private next: number;
  /** Sequence number of the last durable record. */
  private durable: number;
  /**
   * Sequence number of the last record that recovery would know to be durable. Recovery learns this from a "mark"
   * frame, which the log writes after the records have been synced.
   */
  private marked: number;
  /** Sequence number of the last record that is not a hint. The log writes a mark of its own only for those. */
  private lastNonHint = 0;
  /**
   * The batch that new records go into. Full batches wait in `full`, `writing` is on its way to the disk, and `pool`
   * holds empty ones for reuse.
   */
  private filling: Batch = new Batch();
  private readonly full: Batch[] = [];
  private writing: Batch | undefined;
  private readonly pool: Batch[] = [];
  private pending = 0;
  private writeStarted = 0;
  private closing = false;
  private closed: Promise<void> | undefined;
  private failure: StorageError | undefined;
  private cancelIdle: (() => void) | undefined;
  /** Callbacks of cold paths that wait until a batch is durable or has failed. */
  private readonly waiters: (() => void)[] = [];

  /**
   * Opens or creates a log, and visits its records: for each group those of its latest checkpoint,
   * then those appended after that began, in order.
   *
   * @throws StorageError if the log is damaged, incomplete or has another format. No file was
   * changed then.
   */
  static async open(options: WalOptions, visitor: Visitor): Promise<Wal> {
    const files = new Files(options.disk ?? nodeDisk);
    const { directory } = options;
    if (await files.makeDirectory(directory)) await files.syncDirectory(dirname(directory));
    const found = await new Recovery(files, directory, visitor).run();
    const recovered = "tail" in found ? found : undefined;
    const listing: Listing = "tail" in found ? found.listing : found;
    if (recovered === undefined && options.mustExist === true) {
      const path = join(directory, segmentName(1));
      throw new StorageError({ code: "missingSegment", path, sequence: 1 });
    }
    options.onRead?.();
    for (const name of listing.unfinished) await files.unlink(join(directory, name));
    await files.syncDirectory(directory);
    const wal = await Wal.start(options, files, recovered ?? (await begin(options, files)));
    const checkpoints = recovered?.manifest?.checkpoints;
    const newer = listing.checkpoints.some(({ group, sequence }) => checkpoints?.get(group) !== sequence);
    if (newer || listing.replaced.length > 0 || wal.retention.deletable > 0) wal.checkpointer.tidy();
    return wal;
  }

  private static async start(options: WalOptions, files: Files, recovered: Omit<Recovered, "listing">): Promise<Wal> {
    const { salt, next, tail } = recovered;
    const file = await files.open(tail.path, "log");
    let offset: number;
    try {
      offset = await repairTail(file, salt, next, tail);
    } catch (error) {
      await file.close();
      throw error;
    }
    return new Wal(options, files, recovered, (wal) => {
      const { directory, segmentBytes = 64 * 1024 * 1024 } = options;
      const onFailure = (error: unknown): void => wal.fail(error);
      const current = { file, capacity: tail.capacity };
      const { first } = recovered.retention.segments.at(-1) ?? { first: 1 };
      const settings = { files, directory, salt, segmentBytes, onFailure };
      return new SegmentWriter(settings, current, first, offset);
    });
  }

  private constructor(
    options: WalOptions,
    files: Files,
    recovered: Omit<Recovered, "listing">,
    segments: (wal: Wal) => SegmentWriter,
  ) {
    this.options = options;
    this.salt = recovered.salt;
    this.next = recovered.next;
    this.durable = this.next - 1;
    this.marked = this.durable;
    this.retention = recovered.retention;
    this.inventory = recovered.inventory;
    this.statistics.recordsLost = recovered.lost;
    this.damagedCheckpoints = recovered.damagedCheckpoints;
    this.batchBytes = options.batchBytes ?? 4 * 1024 * 1024;
    this.idleMarkMs = options.idleMarkMs ?? 250;
    this.startTimer = options.startTimer ?? startTimer;
    this.segments = segments(this);
    const { directory, sliceBytes = 1024 * 1024, slicePauseMs = 10 } = options;
    this.checkpointer = new Checkpointer({
      files,
      directory,
      standInOf: options.standInOf,
      retention: this.retention,
      sliceBytes,
      slicePauseMs,
      startTimer: this.startTimer,
      durableBelow: (sequence) => this.durableBelow(sequence),
      appendManifest: () => this.appendManifest(),
      statistics: this.statistics,
      onTooLarge: () => this.options.onCheckpointTooLarge?.(),
      onFailure: (error) => this.fail(error),
    });
  }

  /** Appended bytes that are not durable yet, for back-pressure. */
  get pendingBytes(): number {
    return this.pending;
  }

  /** The last durable position. All recovered records are durable. */
  get durablePosition(): number {
    return this.durable;
  }

  /** The groups that need the oldest segment and should write checkpoints. */
  get oldestGroups(): readonly number[] {
    return this.retention.holders;
  }

  /** Number of segment files, not counting checkpoints. */
  get segmentCount(): number {
    return this.retention.segments.length;
  }

  /** Size of this group's records since its last checkpoint began. */
  logBytes(group: number): number {
    return this.retention.groups.get(group)?.bytes ?? 0;
  }

  /**
   * Copies a record into the next batch, which `flush` writes.
   * @param group - A 32-bit unsigned integer below 0xFFFFFFFF.
   * @param placeholder - What recovery returns instead of this record if its bytes are damaged. If there is no
   *   placeholder, or it exceeds 65,535 bytes, such damage prevents the log from opening.
   * @param isHint - Whether the group can do without the record. If it is the last of the log, damage to it may then
   *   pass for a torn write, which saves the write that would tell the two apart.
   * @returns The record's position. Positions increase, with gaps.
   * @throws StorageError if the log has failed earlier or is `closed`, and `recordTooLarge` beyond 64 MiB.
   */
  append(group: number, record: Uint8Array, placeholder: Uint8Array = NOTHING, isHint = false): number {
    this.checkOpen();
    invariant(group >>> 0 === group && group !== CONTROL_GROUP, "a group must be a uint32 below the highest one");
    if (record.length > MAX_RECORD_BYTES) {
      const [bytes, limit] = [record.length, MAX_RECORD_BYTES];
      throw new StorageError({ code: "recordTooLarge", bytes, limit });
    }
    const kept = shortEnough(placeholder);
    const position = this.put(group, record, kept, isHint);
    const state = this.retention.group(group);
    state.last = position;
    state.bytes += frameBytes(record.length, kept.length);
    return position;
  }

  /** Writes all appended records, at once or after the write that is in flight. */
  flush(): void {
    if (this.writing === undefined && this.failure === undefined) this.writeNext();
  }

  /**
   * Writes a checkpoint in the background: `records` replace all of the group's earlier records. They are read in
   * slices over several turns of the event loop, so they must not change in the meantime.
   *
   * The checkpoint and the earlier records must recover to the same state, because a crash or `close` may leave either.
   * A newer checkpoint of the same group replaces one that has not begun.
   * @throws StorageError if the log has failed earlier or is `closed`.
   */
  checkpoint(group: number, records: CheckpointRecords): void {
    this.checkOpen();
    invariant(group >>> 0 === group && group !== CONTROL_GROUP, "a group must be a uint32 below the highest one");
    this.retention.group(group).bytes = 0;
    this.checkpointer.begin(group, this.next, records);
  }

  /** Abandons the unfinished checkpoints of a group, which keeps its earlier records. */
  abandonCheckpoints(group: number): void {
    this.checkpointer.abandon(group);
  }

  /**
   * Visits the records that some groups have appended so far, as {@link open} would. Other groups may append meanwhile.
   * @throws StorageError if the log has failed or is damaged; what the visitor throws.
   */
  async replay(groups: ReadonlySet<number>, visitor: Visitor): Promise<void> {
    const end = this.next;
    await this.durableBelow(end);
    this.checkOpen();
    const { disk = nodeDisk, directory } = this.options;
    const recovery = new Recovery(new Files(disk), directory, (group, record) => {
      if (groups.has(group)) visitor(group, record);
    });
    await this.checkpointer.keepFiles(() => recovery.replay(groups, end));
  }

  /**
   * Reads the checkpoints and the durable records that recovery would need, while the log is in use.
   *
   * @param pace - Limits the rate. If it throws, the scrub ends with that error.
   * @param only - The paths to read, to learn whether damaged files have been replaced. Default: all.
   * @returns The paths of the files that are damaged or missing. {@link beginSegment} and a checkpoint of every group
   *   replace them.
   */
  scrub(pace: Pace, only?: readonly string[]): Promise<readonly string[]> {
    const { salt, retention } = this;
    const { disk = nodeDisk, directory } = this.options;
    const log = { files: new Files(disk), directory, salt, retention, durable: () => this.durable };
    return scrubLog(log, pace, only);
  }

  /**
   * Continues the log in a new segment. Once every group has then written a checkpoint, all older segments can be
   * deleted.
   * @throws StorageError the earlier failure; `closed`.
   */
  async beginSegment(): Promise<void> {
    this.segments.isAbandoned = true;
    // The log switches segments only when it writes a record. So append a harmless one: the manifest, which lists the
    // log's files.
    // oxlint-disable-next-line typescript/no-unnecessary-condition -- The write that is awaited below resets the flag.
    while (this.segments.isAbandoned) {
      this.checkOpen();
      await this.durableBelow(this.appendManifest() + 1);
    }
  }

  /**
   * Writes all appended records and a frame that confirms them as durable. Then abandons unfinished checkpoints and
   * closes the files.
   */
  close(): Promise<void> {
    this.closed ??= this.finish();
    return this.closed;
  }

  private async finish(): Promise<void> {
    this.closing = true;
    this.cancelIdle?.();
    const stopped = this.checkpointer.stop();
    await this.drain();
    await stopped;
    await this.drain();
    if (this.failure === undefined && this.marked < this.durable) {
      this.writeMark();
      await this.drain();
    }
    try {
      await this.segments.close();
    } catch (error) {
      this.fail(error);
    }
  }

  private async drain(): Promise<void> {
    for (;;) {
      this.flush();
      if (this.writing === undefined) return;
      await this.nextCompletion();
    }
  }

  private async durableBelow(sequence: number): Promise<boolean> {
    while (this.durable < sequence - 1) {
      if (this.failure !== undefined) return false;
      this.flush();
      await this.nextCompletion();
    }
    return this.failure === undefined;
  }

  private nextCompletion(): Promise<void> {
    return new Promise((resolve) => {
      this.waiters.push(resolve);
    });
  }

  private checkOpen(): void {
    if (this.failure !== undefined) throw this.failure;
    if (this.closing) throw new StorageError({ code: "closed", path: this.options.directory });
  }

  private appendManifest(): number {
    // Recovery depends on the manifest, which is small. So store it twice: as the record, and as the placeholder that
    // stands in for a damaged record.
    const manifest = this.retention.encodeManifest();
    return this.put(CONTROL_GROUP, manifest, shortEnough(manifest));
  }

  private put(group: number, record: Uint8Array, placeholder: Uint8Array, isHint = false): number {
    const bytes = frameBytes(record.length, placeholder.length);
    if (this.filling.records > 0 && this.filling.size + bytes > this.batchBytes) {
      this.full.push(this.filling);
      this.filling = this.pool.pop() ?? new Batch();
    }
    const { filling, inventory } = this;
    const sequence = this.next++;
    if (!isHint) this.lastNonHint = sequence;
    if (filling.size === 0) {
      filling.begin(this.salt, sequence);
      const due = inventory.take();
      if (due !== undefined) filling.addInventory(this.salt, due);
    }
    filling.add(this.salt, group, sequence, record, placeholder);
    inventory.add(group, sequence, placeholder, bytes);
    this.pending += bytes;
    return sequence;
  }

  private writeNext(): void {
    let batch = this.full.shift();
    if (batch === undefined) {
      if (this.filling.size === 0) return;
      batch = this.filling;
      this.filling = this.pool.pop() ?? new Batch();
    }
    this.writing = batch;
    if (this.segments.fits(batch)) this.writeBatch(batch);
    else void this.roll(batch);
  }

  private writeBatch(batch: Batch): void {
    this.writeStarted = performance.now();
    const { file, offset } = this.segments;
    file.raw.writeDurably(batch.bytes, batch.size, offset, this.onWritten);
  }

  private async roll(batch: Batch): Promise<void> {
    try {
      await this.segments.roll(batch.first);
    } catch (error) {
      this.writing = undefined;
      return this.fail(error);
    }
    this.retention.addSegment(this.segments.file.path, batch.first);
    this.statistics.segmentsCreated++;
    this.writeBatch(batch);
  }

  private readonly onWritten = (error: Error | null): void => {
    const batch = this.writing;
    this.writing = undefined;
    if (batch === undefined) return;
    if (error !== null) return this.fail(diskError("write", this.segments.file.path, error));
    if (this.failure !== undefined) return this.wake();
    const durationMs = performance.now() - this.writeStarted;
    const { size: bytes, records, recordBytes, first, last } = batch;
    this.segments.advance(bytes);
    this.durable = last;
    this.marked = first - 1;
    this.recycle(batch);
    // The next write starts before the callbacks, so that the disk works while they run.
    this.writeNext();
    const { statistics } = this;
    statistics.syncs++;
    statistics.syncMs += durationMs;
    statistics.bytes += bytes;
    if (records > 0) {
      statistics.batches++;
      statistics.records += records;
      this.pending -= recordBytes;
    }
    this.options.onSync?.(durationMs, bytes);
    if (records > 0) this.options.onDurable(last);
    this.wake();
    if (!this.closing) this.cancelIdle ??= this.startTimer(this.idleMarkMs, this.onIdle);
  };

  /** When the log is idle, writes a frame which confirms that the last batch is durable. */
  private readonly onIdle = (): void => {
    this.cancelIdle = undefined;
    if (this.failure !== undefined || this.closing || this.marked >= this.lastNonHint) return;
    const idleMs = performance.now() - this.writeStarted;
    if (this.writing !== undefined || this.filling.size > 0 || idleMs < this.idleMarkMs * 0.9) {
      this.cancelIdle = this.startTimer(this.idleMarkMs, this.onIdle);
    } else this.writeMark();
  };

  private writeMark(): void {
    this.filling.begin(this.salt, this.next);
    this.writeNext();
  }

  private recycle(batch: Batch): void {
    batch.clear(2 * this.batchBytes);
    if (this.pool.length < POOLED_BATCHES) this.pool.push(batch);
  }

  private wake(): void {
    if (this.waiters.length === 0) return;
    for (const waiter of this.waiters.splice(0)) waiter();
  }

  /**
   * Puts the log into its permanent failed state. An error other than a `StorageError` is a bug, and also crashes the
   * process.
   */
  private fail(error: unknown): void {
    if (!(error instanceof StorageError)) {
      setImmediate(() => {
        throw error;
      });
    }
    if (this.failure === undefined) {
      this.failure = diskError("use", this.options.directory, error);
      this.cancelIdle?.();
      this.full.length = 0;
      void this.checkpointer.stop();
      this.options.onFailure(this.failure);
    }
    this.wake();
  }
}

/** Creates the first segment of a new log. */
async function begin(options: WalOptions, files: Files): Promise<Omit<Recovered, "listing">> {
  const { directory, segmentBytes = FIRST_SEGMENT_BYTES } = options;
  const salt = randomBytes(4).readUInt32LE(0);
  const settings = { files, directory, salt };
  const capacity = Math.min(segmentBytes, FIRST_SEGMENT_BYTES);
  const segment = await prepareSegment(settings, capacity);
  await nameSegment(settings, segment, 1);
  await segment.file.close();
  const retention = new Retention();
  const { path } = segment.file;
  retention.addSegment(path, 1);
  const [offset, markStart, garbageEnd] = [HEADER_BYTES, HEADER_BYTES, HEADER_BYTES];
  const tail = { path, capacity, offset, markStart, endsWithMark: true, garbageEnd };
  const inventory = new Inventory();
  return { salt, next: 1, retention, inventory, tail, manifest: undefined, lost: 0, damagedCheckpoints: [] };
}

/** Returns the placeholder if it fits into a frame's header, and an empty one otherwise. */
function shortEnough(placeholder: Uint8Array): Uint8Array {
  return placeholder.length > MAX_PLACEHOLDER_BYTES ? NOTHING : placeholder;
}

function startTimer(delayMs: number, callback: () => void): () => void {
  const timer = setTimeout(callback, delayMs);
  timer.unref();
  return () => clearTimeout(timer);
}
