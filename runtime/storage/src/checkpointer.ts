/**
 * Writes checkpoints beside the log, one at a time and in slices with pauses, so that a large one
 * delays no heartbeats and few requests. These steps make it atomic:
 *
 * 1. The file is written under a temporary name and synced.
 * 2. The log is durable up to the start of the checkpoint, so that the
 *    checkpoint never contains records that the log has lost.
 * 3. Its spare is written. Then the file is renamed and the directory synced: the checkpoint is valid.
 * 4. A manifest in the log, which no longer lists the replaced files, becomes durable.
 * 5. The replaced files are deleted, oldest first, with a sync of the directory
 *    after each, so that a crash never leaves a gap.
 *
 * Before step 3 a checkpoint can always be abandoned: the log and the previous
 * checkpoint are equivalent to it.
 */

import { randomBytes } from "node:crypto";
import { join } from "node:path";

import { CheckpointEncoder } from "./checkpoint-file.ts";
import { type Files, type OpenFile } from "./disk.ts";
import { StorageError } from "./errors.ts";
import { checkpointName, sortNames, spareName, unfinishedName } from "./layout.ts";
import { type Retention } from "./retention.ts";
import { FLUSH_BYTES } from "./segment-writer.ts";
import { type StartTimer, type WalOptions, type WalStatistics } from "./wal-options.ts";

/**
 * A checkpoint is encoded in chunks, and each chunk may take at most this many ms. The time is checked once every
 * `RECORDS_PER_CHECK` records.
 */
const SLICE_MS = 3;
const RECORDS_PER_CHECK = 32;
/**
 * A checkpoint normally pauses between chunks, to let requests through. But it must finish soon enough to keep the log
 * short. So it only pauses while it is being written at least this many times as fast as the log grows.
 */
const MIN_LEAD = 4;
/** A checkpoint gets no spare if that would be larger than this, because a spare is put together in memory. */
const MAX_SPARE_BYTES = 16 << 20;

/** The log's functions and settings that checkpoints need. */
export interface CheckpointSettings {
  readonly files: Files;
  readonly directory: string;
  readonly standInOf: WalOptions["standInOf"];
  readonly retention: Retention;
  /** Size in bytes of the chunks in which a checkpoint is written. */
  readonly sliceBytes: number;
  /** Pause between two chunks of a checkpoint, in ms. With 0, it only yields to the event loop once. */
  readonly slicePauseMs: number;
  readonly startTimer: StartTimer;
  /** Resolves to true when all records before `sequence` are durable, or to false after a failure. */
  durableBelow(sequence: number): Promise<boolean>;
  /** Appends a manifest, the record that lists the files which recovery needs. Returns its sequence number. */
  appendManifest(): number;
  /** The log's counters. */
  readonly statistics: WalStatistics;
  /** Called with the error if a checkpoint fails. */
  onFailure(error: unknown): void;
  /** Called if a checkpoint is abandoned because it does not fit on the disk. */
  onTooLarge(): void;
}

/** A record of a checkpoint, or a promise that resolves when the next one can be read. */
export type CheckpointItem = Uint8Array | Promise<void>;

/**
 * The records to write as a checkpoint. `completed` is called once the checkpoint is valid. From then on, recovery
 * returns these records instead of the group's earlier ones.
 */
export type CheckpointRecords = (Iterable<CheckpointItem> | Iterator<CheckpointItem>) & { completed?(): void };

interface Job {
  readonly group: number;
  readonly sequence: number;
  readonly records: Iterator<CheckpointItem>;
  readonly onComplete: () => void;
  isAbandoned: boolean;
  /** The promise that `records` yielded when it had no record ready. It resolves when reading can continue. */
  more: Promise<void> | undefined;
  /** The stand-ins of the records so far, if the checkpoint gets a spare. */
  spare?: CheckpointEncoder | undefined;
}

/** Runs the checkpoints of all groups. */
export class Checkpointer {
  private readonly settings: CheckpointSettings;
  /** The latest requested checkpoint of each group that has not begun. */
  private readonly waiting: Map<number, Job> = new Map<number, Job>();
  private running: Promise<void> | undefined;
  private current: Job | undefined;
  /**
   * `naming` resolves when the latest checkpoint file has its final name. `collecting` resolves when the files that it
   * replaces are deleted.
   */
  private naming: Promise<void> | undefined;
  private collecting: Promise<void> | undefined;
  /** Number of calls of {@link keepFiles} that have not ended. */
  private readers = 0;
  private stopped = false;
  /** Ends the current pause early. */
  private endPause: (() => void) | undefined;

  constructor(settings: CheckpointSettings) {
    this.settings = settings;
  }

  /** Begins a checkpoint, or queues it behind earlier ones. */
  begin(group: number, sequence: number, records: CheckpointRecords): void {
    const iterator = Symbol.iterator in records ? records[Symbol.iterator]() : records;
    this.waiting.get(group)?.records.return?.();
    this.waiting.delete(group);
    this.waiting.set(group, {
      group,
      sequence,
      records: iterator,
      onComplete: () => records.completed?.(),
      isAbandoned: false,
      more: undefined,
    });
    this.running ??= this.run();
  }

  /** Abandons the unfinished checkpoints of a group. */
  abandon(group: number): void {
    this.waiting.get(group)?.records.return?.();
    this.waiting.delete(group);
    if (this.current?.group === group) this.current.isAbandoned = true;
  }

  /**
   * Runs `read`, and deletes no files until it has finished. If a checkpoint file is just getting its final name, this
   * waits first, so that `read` sees that checkpoint.
   */
  async keepFiles(read: () => Promise<void>): Promise<void> {
    this.readers++;
    try {
      await this.naming;
      await this.collecting;
      await read();
    } finally {
      this.readers--;
    }
  }

  /** Deletes files that remained after a crash. */
  tidy(): void {
    this.running ??= this.run();
  }

  /** Abandons unfinished checkpoints. Resolves when none is running. */
  async stop(): Promise<void> {
    this.stopped = true;
    for (const job of this.waiting.values()) job.records.return?.();
    this.waiting.clear();
    this.endPause?.();
    await this.running;
  }

  private async run(): Promise<void> {
    try {
      if (this.waiting.size === 0) await (this.collecting = this.collect());
      for (;;) {
        const [job] = this.waiting.values();
        if (job === undefined || this.stopped) break;
        this.waiting.delete(job.group);
        this.current = job;
        if (await this.write(job)) await (this.collecting = this.collect());
      }
    } catch (error) {
      this.stopped = true;
      this.settings.onFailure(error);
    } finally {
      this.running = undefined;
      this.current = undefined;
    }
  }

  /** Writes, syncs and renames a checkpoint file (steps 1 to 3). Resolves to false if the checkpoint was abandoned. */
  private async write(job: Job): Promise<boolean> {
    const { files, directory, retention, statistics } = this.settings;
    const begun = performance.now();
    const aside = join(directory, unfinishedName(job.group, job.sequence));
    const file = await files.open(aside, "create");
    let complete = false;
    try {
      complete = await this.writeSlices(job, file);
      if (complete) await file.sync();
      complete &&= await this.settings.durableBelow(job.sequence);
      if (complete) await this.writeSpare(job);
    } catch (error) {
      // A full disk only abandons the checkpoint. The log may still have room, and stays complete without it.
      if (!(error instanceof StorageError) || error.code !== "diskFull") throw error;
      this.settings.onTooLarge();
      complete = false;
    } finally {
      await file.close();
    }
    if (!complete || this.stopped || job.isAbandoned) {
      job.records.return?.();
      await files.unlink(aside);
      return false;
    }
    const renamed = files.rename(aside, join(directory, checkpointName(job.group, job.sequence)));
    await (this.naming = renamed.then(() => files.syncDirectory(directory)));
    job.onComplete();
    retention.group(job.group).checkpoint = job.sequence;
    statistics.checkpoints++;
    statistics.checkpointMs += performance.now() - begun;
    return true;
  }

  /**
   * A spare counts only beside its checkpoint, so it is written first. A checkpoint that is abandoned leaves it behind.
   */
  private async writeSpare({ group, sequence, spare }: Job): Promise<void> {
    if (spare === undefined) return;
    const { files, directory } = this.settings;
    spare.end();
    await files.replaceSmall(directory, join(directory, spareName(group, sequence)), spare.take());
  }

  private async writeSlices(job: Job, file: OpenFile): Promise<boolean> {
    const { sliceBytes, statistics, standInOf } = this.settings;
    const salt = randomBytes(4).readUInt32LE(0);
    job.spare = standInOf && new CheckpointEncoder(salt, job.group, job.sequence, 0);
    const encoder = new CheckpointEncoder(salt, job.group, job.sequence, sliceBytes);
    const logBytesBefore = statistics.bytes;
    let offset = 0;
    let unsynced = 0;
    for (let more = true; more;) {
      if (this.stopped || job.isAbandoned) return false;
      more = this.fillSlice(job, encoder);
      const slice = encoder.take();
      await file.write(slice, slice.length, offset);
      offset += slice.length;
      unsynced += slice.length;
      if (unsynced >= FLUSH_BYTES) {
        await file.sync();
        unsynced = 0;
      }
      statistics.checkpointBytes += slice.length;
      const isAhead = offset >= MIN_LEAD * (statistics.bytes - logBytesBefore);
      await (more && isAhead ? this.pause() : nextTurn());
      await job.more;
    }
    return true;
  }

  /**
   * Pauses between two chunks of a checkpoint. A client request takes several event-loop iterations. Without pauses, it
   * would have to wait for a chunk in every one of them.
   */
  private pause(): Promise<void> {
    const { slicePauseMs, startTimer } = this.settings;
    if (slicePauseMs === 0 || this.stopped) return nextTurn();
    return new Promise((resolve) => {
      const cancel = startTimer(slicePauseMs, resolve);
      this.endPause = () => {
        cancel();
        resolve();
      };
    });
  }

  /** Adds records until the slice is full or its time is up. Returns false after the last record. */
  private fillSlice(job: Job, encoder: CheckpointEncoder): boolean {
    const deadline = performance.now() + SLICE_MS;
    try {
      for (let count = 1; encoder.sliceBytes < this.settings.sliceBytes; count++) {
        const record = job.records.next();
        if (record.done === true) {
          encoder.end();
          return false;
        }
        if (record.value instanceof Promise) {
          job.more = record.value;
          break;
        }
        encoder.add(record.value);
        job.spare?.add(this.settings.standInOf!(job.group, record.value));
        if ((job.spare?.sliceBytes ?? 0) > MAX_SPARE_BYTES) job.spare = undefined;
        if (count % RECORDS_PER_CHECK === 0 && performance.now() > deadline) break;
      }
      return true;
    } catch (cause) {
      // If the group has abandoned the checkpoint, it has already handled this error.
      if (job.isAbandoned) return false;
      throw new StorageError({ code: "checkpointRecords", group: job.group, cause });
    }
  }

  /** Appends a manifest, and deletes the files that checkpoints have replaced (steps 4 and 5). */
  private async collect(): Promise<void> {
    const { files, directory, retention, statistics } = this.settings;
    // Skip the deletion while a reader needs the files. They are deleted after the next checkpoint instead.
    if (this.stopped || this.readers > 0) return;
    const count = retention.deletable;
    const manifest = this.settings.appendManifest();
    if (!(await this.settings.durableBelow(manifest + 1))) return;
    for (let left = count; left > 0; left--) {
      const [oldest] = retention.segments;
      if (oldest === undefined) break;
      await files.unlink(oldest.path);
      await files.syncDirectory(directory);
      retention.segments.shift();
      statistics.segmentsDeleted++;
    }
    for (const name of sortNames(await files.list(directory)).replaced) {
      await files.unlink(join(directory, name));
    }
  }
}

function nextTurn(): Promise<void> {
  return new Promise((resolve) => {
    setImmediate(resolve);
  });
}
