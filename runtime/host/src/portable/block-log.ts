/**
 * A write-ahead log with atomic checkpoints, on a {@link Storage} that can only write and delete numbered blocks.
 *
 * Records that arrive while a block is being written form the next block, so one write covers many of them (group
 * commit). A checkpoint can be larger than any block, so its records are appended to the same log as _pieces_, in
 * between the ordinary records. A final _commit_ entry makes it valid. Until that entry is durable, recovery ignores
 * the pieces and uses the records that they would have replaced, which is why a crash at any moment is harmless (K7).
 * Only then are the old blocks deleted.
 */

import { bytes, type Codec, crc32c, MalformedInput, Reader, uint, union, Writer } from "@quorate/kernel";
import { soon } from "@quorate/net/turn";
import type { CheckpointItem, Visitor } from "@quorate/storage";

import { HostError } from "../core/errors.ts";
import type { CheckpointSource, MemberLog, OpenLog } from "./member-log.ts";
import type { Storage } from "./options.ts";

/** The format version, which is the first byte of each block. Change it if the layout changes. */
const FORMAT = 1;
/** A block is closed as soon as an entry brings it to this size. */
const BLOCK_BYTES = 1 << 20;
/** A checkpoint yields to other work after this long, so that a large one does not delay heartbeats. */
const SLICE_MS = 3;

/**
 * An entry in a block of the log. All entries of one checkpoint have the same `begin`, which is a block index. The
 * checkpoint replaces the group's records in the blocks before that index.
 */
type Entry =
  | { readonly type: "record"; readonly group: number; readonly record: Uint8Array }
  | { readonly type: "piece"; readonly group: number; readonly begin: number; readonly record: Uint8Array }
  /** The last entry of a checkpoint, which makes it valid. `keepFrom` is the first block that any group still needs. */
  | { readonly type: "commit"; readonly group: number; readonly begin: number; readonly keepFrom: number };

const entryCodec: Codec<Entry> = union<Entry>({
  record: [1, { group: uint, record: bytes }],
  piece: [2, { group: uint, begin: uint, record: bytes }],
  commit: [3, { group: uint, begin: uint, keepFrom: uint }],
});

interface PendingCheckpoint {
  readonly group: number;
  readonly begin: number;
  readonly items: Iterator<CheckpointItem>;
  readonly source: CheckpointSource;
}

/** Returns the function that opens a log on this storage and recovers its records. */
export function blockLog(storage: Storage): OpenLog {
  return async (listener) => {
    await storage.open?.();
    const log = new BlockLog(storage, listener);
    try {
      await log.recover();
    } catch (error) {
      await log.close();
      throw error;
    }
    return log;
  };
}

class BlockLog implements MemberLog {
  /** The index of the last durable block. The position of a record is the index of its block. */
  durablePosition = 0;

  private readonly storage: Storage;
  private readonly listener: Parameters<OpenLog>[0];
  /** The entries of the block that is being filled. `next` is that block's index. */
  private readonly filling = new Writer();
  private next = 1;
  /** Complete blocks that are not durable yet, in order. */
  private readonly queue: Uint8Array[] = [];
  /** The first block that each group needs for its recovery. */
  private readonly needs = new Map<number, number>();
  /** The blocks before this index are waiting to be deleted. 0 if there is nothing to delete. */
  private obsoleteBefore = 0;
  private writing: Promise<void> | undefined;
  /** For each group, the latest checkpoint that is queued and has not been started. */
  private readonly waiting = new Map<number, PendingCheckpoint>();
  private isCheckpointing = false;
  /** Wakes the checkpoint writer when it is waiting for a block to become durable. */
  private wake: (() => void) | undefined;
  /** True once the log has failed or been closed. It writes nothing after that. */
  private isClosed = false;

  constructor(storage: Storage, listener: Parameters<OpenLog>[0]) {
    this.storage = storage;
    this.listener = listener;
  }

  /** Reads the storage twice: first to find each group's last complete checkpoint, then to pass on the records. */
  async recover(): Promise<void> {
    const begins = new Map<number, number>();
    let keepFrom = 1;
    for await (const [index, block] of this.storage.read()) {
      for (const entry of entriesOf(index, block)) {
        if (entry.type !== "commit") continue;
        begins.set(entry.group, entry.begin);
        keepFrom = entry.keepFrom;
      }
    }
    for (const [group, begin] of begins) this.needs.set(group, begin);
    const replay = new Replay(begins, this.listener.onRecord);
    this.next = keepFrom;
    for await (const [index, block] of this.storage.read()) {
      if (index < keepFrom) continue;
      if (index !== this.next) throw damaged(`block ${this.next} is missing`);
      for (const entry of entriesOf(index, block)) {
        if (!this.needs.has(entry.group)) this.needs.set(entry.group, index);
        replay.add(index, entry);
      }
      this.next++;
    }
    this.durablePosition = this.next - 1;
  }

  append(group: number, record: Uint8Array): number {
    if (!this.needs.has(group)) this.needs.set(group, this.next);
    return this.put({ type: "record", group, record });
  }

  flush(): void {
    if (this.writing === undefined && this.hasWork) this.writing = this.write();
  }

  checkpoint(group: number, source: CheckpointSource): void {
    // Start a new block, so that the checkpoint falls on a block boundary. It then replaces all of the group's records
    // in the earlier blocks, and none in the later ones.
    this.cut();
    if (!this.needs.has(group)) this.needs.set(group, this.next);
    this.waiting.get(group)?.items.return?.();
    this.waiting.set(group, { group, begin: this.next, items: source[Symbol.iterator](), source });
    if (this.isCheckpointing) return;
    this.isCheckpointing = true;
    // Write the checkpoint later. The caller is inside one of the process's handlers, and the checkpoint's records must
    // not be read until that handler returns.
    soon(() => void this.writeCheckpoints().catch((error: unknown) => this.fail(error)));
  }

  async close(): Promise<void> {
    this.flush();
    await this.writing;
    this.isClosed = true;
    this.wake?.();
    await this.writing;
    await this.storage.close?.();
  }

  private get hasWork(): boolean {
    const isDue = this.queue.length > 0 || this.filling.length > 0 || this.obsoleteBefore > 0;
    return isDue && !this.isClosed;
  }

  /** Adds an entry to the current block, and returns that block's index. */
  private put(entry: Entry): number {
    const index = this.next;
    entryCodec.write(this.filling, entry);
    if (this.filling.length >= BLOCK_BYTES) this.cut();
    return index;
  }

  private cut(): void {
    this.queue.push(encodeBlock(this.next++, this.filling.view()));
    this.filling.length = 0;
  }

  /** The write loop. All writes and deletions go through it, so the storage gets one call at a time. */
  private async write(): Promise<void> {
    try {
      while (this.hasWork) {
        const { obsoleteBefore } = this;
        this.obsoleteBefore = 0;
        if (obsoleteBefore > 0) {
          await this.storage.deleteBefore(obsoleteBefore);
          continue;
        }
        if (this.queue.length === 0) this.cut();
        await this.storage.write(this.durablePosition + 1, this.queue.shift()!);
        this.listener.onDurable(++this.durablePosition);
        this.wake?.();
      }
    } catch (error) {
      // Yield before handling the error. A synchronous storage can throw so early that `flush` has not yet stored this
      // call's promise in `writing`.
      await Promise.resolve();
      this.fail(error);
    }
    this.writing = undefined;
  }

  private async writeCheckpoints(): Promise<void> {
    for (const [group, checkpoint] of this.waiting) {
      this.waiting.delete(group);
      try {
        if (await this.writePieces(checkpoint)) await this.commit(checkpoint);
      } finally {
        checkpoint.items.return?.();
      }
    }
    this.isCheckpointing = false;
  }

  /** Appends a checkpoint's records to the log. Resolves to false if the log fails or closes before the last one. */
  private async writePieces({ group, begin, items }: PendingCheckpoint): Promise<boolean> {
    let sliceEndMs = performance.now() + SLICE_MS;
    while (!this.isClosed) {
      const item = items.next();
      if (item.done === true) return true;
      if (item.value instanceof Promise) {
        await item.value;
        continue;
      }
      const index = this.put({ type: "piece", group, begin, record: item.value });
      if (index === this.next && performance.now() < sliceEndMs) continue;
      // Waiting for the storage also limits how much of the checkpoint is buffered in memory.
      await this.durable(index);
      await new Promise<void>((resolve) => soon(resolve));
      sliceEndMs = performance.now() + SLICE_MS;
    }
    return false;
  }

  private async commit({ group, begin, source }: PendingCheckpoint): Promise<void> {
    this.needs.set(group, begin);
    const keepFrom = Math.min(...this.needs.values());
    await this.durable(this.put({ type: "commit", group, begin, keepFrom }));
    if (this.isClosed) return;
    source.completed?.();
    this.obsoleteBefore = keepFrom;
    this.flush();
  }

  /** Resolves when the block with this index is durable, or when the log has failed or closed. */
  private async durable(index: number): Promise<void> {
    this.flush();
    while (this.durablePosition < index && !this.isClosed) {
      await new Promise<void>((resolve) => (this.wake = resolve));
    }
  }

  /** Stops the log for good, because after a failure nobody knows what the storage contains. */
  private fail(error: unknown): void {
    if (this.isClosed) return;
    this.isClosed = true;
    this.wake?.();
    this.listener.onFailure(error);
  }
}

/**
 * Puts entries into the order of recovery: a group's checkpoint first, then the records appended since it began (K13).
 */
class Replay {
  private readonly begins: ReadonlyMap<number, number>;
  private readonly visit: Visitor;
  /**
   * Records that were appended while their group's checkpoint was being written. They are replayed after the
   * checkpoint's commit entry.
   */
  private readonly held = new Map<number, Uint8Array[]>();

  constructor(begins: ReadonlyMap<number, number>, visit: Visitor) {
    this.begins = begins;
    this.visit = visit;
    for (const group of begins.keys()) this.held.set(group, []);
  }

  add(index: number, entry: Entry): void {
    const { group } = entry;
    const begin = this.begins.get(group) ?? 0;
    const held = this.held.get(group);
    if (entry.type === "record") {
      if (held === undefined) this.visit(group, entry.record);
      else if (index >= begin) held.push(entry.record.slice());
    } else if (entry.begin === begin && entry.type === "piece") {
      this.visit(group, entry.record);
    } else if (entry.begin === begin) {
      for (const record of held ?? []) this.visit(group, record);
      this.held.delete(group);
    }
  }
}

/**
 * Builds a block from the format byte, a checksum and the entries. The checksum covers the index too, so a block stored
 * under the wrong index is detected.
 */
function encodeBlock(index: number, entries: Uint8Array): Uint8Array {
  const block = new Uint8Array(5 + entries.length);
  block[0] = FORMAT;
  new DataView(block.buffer).setUint32(1, checksumOf(index, entries));
  block.set(entries, 5);
  return block;
}

/**
 * Verifies a block and decodes its entries.
 * @throws HostError if the block is damaged.
 */
function entriesOf(index: number, block: Uint8Array): readonly Entry[] {
  const reader = new Reader(block);
  const entries: Entry[] = [];
  try {
    if (reader.byte() !== FORMAT) throw new MalformedInput("it has an unknown format");
    const { buffer, byteOffset } = reader.take(4);
    if (new DataView(buffer, byteOffset).getUint32(0) !== checksumOf(index, block.subarray(5))) {
      throw new MalformedInput("its checksum is wrong");
    }
    while (reader.left > 0) entries.push(entryCodec.read(reader));
  } catch (error) {
    if (!(error instanceof MalformedInput)) throw error;
    throw damaged(`block ${index} cannot be read, because ${error.message}`);
  }
  return entries;
}

function checksumOf(index: number, entries: Uint8Array): number {
  return (crc32c(entries) ^ index) >>> 0;
}

function damaged(fault: string): HostError {
  const reason = `the storage is damaged: ${fault}. Delete it, and a member of a replicated state machine rejoins with the state of the others`;
  return new HostError({ code: "unusableData", reason });
}
