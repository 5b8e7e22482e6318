/**
 * Recovers a log in one pass: first the latest checkpoint of every group, then the segments in
 * order, without the records that a checkpoint replaces.
 *
 * A *torn tail* is an incomplete last batch after a crash; it was never reported durable and can be
 * dropped. Any other missing data is *damage*. Recovery distinguishes them by later writes
 * ("Protocol-Aware Recovery for Consensus-Based Storage", FAST 2018): a batch is written only when
 * all earlier ones are durable, and begins with a mark that states this. If a frame is invalid:
 *
 * - A later mark in the same segment, or a later segment, proves damage. Each lost record is
 *   replaced by its placeholder, from its own header or from a later inventory. Without a
 *   placeholder, recovery fails and changes nothing.
 * - Otherwise it is the torn tail, which `repairTail` truncates.
 *
 * So damage of the last batch is detected only if a mark follows it. The log writes one when it is
 * idle, closed or opened.
 */

import { join } from "node:path";

import { recoverCheckpoint, type Visitor } from "./checkpoint-file.ts";
import { type Files } from "./disk.ts";
import { StorageError } from "./errors.ts";
import { BLOCK_BYTES, FileWindow } from "./file-window.ts";
import { CONTROL_GROUP, FrameCursor, INVENTORY, MARK, PARTIAL, RECORD, SEAL, INTACT } from "./frame.ts";
import { findNext, identify } from "./hole.ts";
import { type RecordIdentity, Inventory, readInventory } from "./inventory.ts";
import {
  checkpointName,
  decodeHeader,
  HEADER_BYTES,
  type Listing,
  segmentName,
  sortNames,
  spareName,
} from "./layout.ts";
import { decodeManifest, type Manifest, Retention } from "./retention.ts";
import { type Remainder, findTail, type Tail } from "./tail.ts";

/** The state of a recovered log. */
export interface Recovered {
  readonly salt: number;
  /** Sequence number of the next record. */
  readonly next: number;
  readonly retention: Retention;
  readonly tail: Tail;
  readonly listing: Listing;
  /** The log's last manifest, the record that lists which files must exist. Undefined if there is none. */
  readonly manifest: Manifest | undefined;
  /** The records' placeholders whose second copy has not been written to the log yet. */
  readonly inventory: Inventory;
  /** Number of damaged records that were replaced by their placeholders. */
  readonly lost: number;
  /** The paths of the damaged checkpoints whose spares were read. */
  readonly damagedCheckpoints: readonly string[];
}

/** Recovers the log in a directory. Used once. */
export class Recovery {
  private readonly files: Files;
  private readonly directory: string;
  private readonly visitor: Visitor;
  private readonly retention: Retention = new Retention();
  private readonly cursor: FrameCursor = new FrameCursor();
  private readonly inventory: Inventory = new Inventory();
  private lost = 0;
  private readonly damagedCheckpoints: string[] = [];
  /** The first error that the visitor threw on a record. It is rethrown once the whole log has been checked. */
  private visitorError: { readonly error: unknown } | undefined;
  /** Paths of the current segment and of the later ones. */
  private paths: readonly string[] = [];
  private manifest: Manifest | undefined;
  private salt: number | undefined;
  /** The next expected sequence number. */
  private next = 1;
  /** When replaying a log that is in use, the sequence number at which to stop. Undefined in a normal recovery. */
  private end: number | undefined;
  /**
   * Start offset of the current segment's last mark, the frame that confirms all earlier records as durable. `markEnd`
   * is its end.
   */
  private markStart = 0;
  private markEnd = 0;
  private sealed = false;
  /**
   * Caches the result of scanning the last segment from an invalid frame to its end. `offset` is the position of that
   * frame.
   */
  private remainder: { readonly offset: number; readonly found: Remainder } | undefined;

  constructor(files: Files, directory: string, visitor: Visitor) {
    this.files = files;
    this.directory = directory;
    this.visitor = visitor;
  }

  /**
   * Reads all files and changes nothing.
   *
   * @returns The recovered state, or only the listing if there is no log yet.
   */
  async run(): Promise<Recovered | Listing> {
    const listing = sortNames(await this.files.list(this.directory));
    const { segments, checkpoints } = listing;
    const [first] = segments;
    if (first === undefined) {
      const latest = Math.max(0, ...checkpoints.map((checkpoint) => checkpoint.sequence));
      if (latest > 0) throw this.missing(latest);
      return listing;
    }
    const tail = await this.readFiles(listing);
    this.checkManifest(first);
    if (this.visitorError !== undefined) throw this.visitorError.error;
    if (tail === undefined || this.salt === undefined) throw this.missing(first);
    const { salt, next, retention, manifest, inventory, lost, damagedCheckpoints } = this;
    return { salt, next, retention, tail, listing, manifest, inventory, lost, damagedCheckpoints };
  }

  /**
   * Replays the records of `groups` from a log that is in use, up to sequence number `end`. All records before `end`
   * must be durable.
   */
  async replay(groups: ReadonlySet<number>, end: number): Promise<void> {
    const listing = sortNames(await this.files.list(this.directory));
    this.end = end;
    // Register the checkpoints of all groups, not only the requested ones. A damaged record is harmless if its group's
    // checkpoint replaces it.
    for (const { group, sequence } of listing.checkpoints) {
      this.retention.group(group).checkpoint = sequence;
    }
    await this.readFiles({
      spares: listing.spares,
      checkpoints: listing.checkpoints.filter(({ group }) => groups.has(group)),
      segments: listing.segments.filter((start) => start < end),
    });
    if (this.visitorError !== undefined) throw this.visitorError.error;
  }

  private async readFiles({
    checkpoints,
    spares,
    segments,
  }: Pick<Listing, "checkpoints" | "spares" | "segments">): Promise<Tail | undefined> {
    for (const checkpoint of checkpoints) {
      const path = join(this.directory, checkpoint.name);
      const name = spareName(checkpoint.group, checkpoint.sequence);
      const spare = spares.includes(name) ? join(this.directory, name) : undefined;
      const isIntact = await recoverCheckpoint(this.files, [path, spare], checkpoint, this.visitor);
      if (!isIntact) this.damagedCheckpoints.push(path);
      this.retention.group(checkpoint.group).checkpoint = checkpoint.sequence;
    }
    this.next = segments[0] ?? 1;
    let tail: Tail | undefined;
    const paths = segments.map((start) => join(this.directory, segmentName(start)));
    for (const [index, start] of segments.entries()) {
      this.paths = paths.slice(index);
      tail = await this.readSegment(start, segments[index + 1] ?? this.end);
    }
    return tail;
  }

  private async readSegment(start: number, following: number | undefined): Promise<Tail> {
    const path = join(this.directory, segmentName(start));
    this.retention.addSegment(path, start);
    const file = await this.files.open(path, "read");
    try {
      const window = new FileWindow(file, await file.size());
      const capacity = await this.readHeader(window);
      const offset = await this.readFrames(window, following ?? Number.MAX_SAFE_INTEGER);
      if (this.next !== following) {
        if (this.sealed) throw this.missing(this.next);
        if (following !== undefined) throw this.corrupt(path, offset);
      }
      if (following !== undefined) {
        return { path, capacity, offset, markStart: offset, endsWithMark: true, garbageEnd: offset };
      }
      const { marked, garbageEnd } = await this.scanRemainder(window, offset);
      if (marked >= this.next || this.checkpointsBeyond()) throw this.corrupt(path, offset);
      // Do not treat an unreadable part as a torn tail, because it may hold durable records.
      const { unreadable } = window;
      if (unreadable !== undefined && unreadable.offset + BLOCK_BYTES > offset) throw unreadable.error;
      const { markStart, markEnd } = this;
      return { path, capacity, offset, markStart, endsWithMark: markEnd === offset, garbageEnd };
    } finally {
      await file.close();
    }
  }

  /**
   * Reads a segment's header, and returns its preallocated size. A bad header or size cannot be a torn write, because
   * both were synced before the file was renamed into place.
   */
  private async readHeader(window: FileWindow): Promise<number> {
    await window.load(0, HEADER_BYTES);
    const { path } = window.file;
    const header = decodeHeader(window.bytes, "segment", path);
    if (header === undefined || (this.salt ?? header.salt) !== header.salt) {
      throw this.corrupt(path, 0);
    }
    if (window.size < header.argument) throw this.corrupt(path, window.size);
    this.salt = header.salt;
    return header.argument;
  }

  /**
   * Reads frames to the end of the log or to `limit`, also across damage. Returns the offset after
   * the last valid one.
   */
  private async readFrames(window: FileWindow, limit: number): Promise<number> {
    const { cursor } = this;
    const salt = this.salt ?? 0;
    let offset = HEADER_BYTES;
    [this.markStart, this.markEnd, this.sealed] = [offset, offset, false];
    for (;;) {
      if (this.next === this.end) return offset;
      const at = offset - window.start;
      const status = cursor.read(window.bytes, window.view, at, window.size - offset, salt);
      if (status === PARTIAL && (await window.extend(offset, cursor.size))) continue;
      const fits = status === INTACT && cursor.sequence === this.next;
      if (fits && this.accept(window, offset, limit)) {
        offset += cursor.size;
        if (cursor.kind === SEAL) return offset;
        continue;
      }
      const goesOn = await this.skipDamage(window, offset, limit);
      if (goesOn === undefined) return offset;
      offset = goesOn;
      await window.load(offset, 0);
    }
  }

  /**
   * Handles the current frame, which has the expected sequence number. Returns false if it is
   * invalid at this position.
   */
  private accept(window: FileWindow, offset: number, limit: number): boolean {
    const { cursor } = this;
    const { placeholderStart, payloadStart, payloadEnd, group } = cursor;
    switch (cursor.kind) {
      case MARK:
        this.markStart = offset;
        this.markEnd = offset + cursor.size;
        return true;
      case SEAL:
        this.sealed = true;
        return true;
      case INVENTORY:
        this.inventory.onRecovered(lastOf(window.bytes.subarray(payloadStart, payloadEnd)));
        return true;
      case RECORD: {
        if (this.next === limit) return false;
        const record = window.bytes.subarray(payloadStart, payloadEnd);
        if (group === CONTROL_GROUP) {
          this.manifest = decodeManifest(record);
          if (this.manifest === undefined) return false;
        } else if (this.isNeeded(group, cursor.size)) this.visit(group, record);
        const placeholder = window.bytes.subarray(placeholderStart, payloadStart);
        this.inventory.add(group, this.next, placeholder, cursor.size);
        this.next++;
        return true;
      }
      default:
        return false;
    }
  }

  /**
   * Passes a record to the visitor, and defers any error until the end of the log. If a checkpoint is missing, the
   * visitor may fail on valid records, and the missing checkpoint is the better error to report.
   */
  private visit(group: number, record: Uint8Array): void {
    if (this.visitorError !== undefined) return;
    try {
      this.visitor(group, record);
    } catch (error) {
      this.visitorError = { error };
    }
  }

  /** Assigns the next record to its group. Returns false if a checkpoint replaces it. */
  private isNeeded(group: number, bytes: number): boolean {
    const state = this.retention.group(group);
    state.last = this.next;
    if (this.next < state.checkpoint) return false;
    state.bytes += bytes;
    return true;
  }

  /**
   * Handles an invalid frame at `offset`. If the lost records were once durable, their placeholders are replayed in
   * their place. Returns the offset at which the log continues, or undefined if this segment has no further frames.
   */
  private async skipDamage(window: FileWindow, offset: number, limit: number): Promise<number | undefined> {
    const isLast = this.paths.length === 1;
    const durable = isLast ? (await this.scanRemainder(window, offset)).marked : limit;
    if (durable < this.next) return undefined;
    const salt = this.salt ?? 0;
    const { path } = window.file;
    const found = await findNext(window, offset, salt, this.next, durable);
    if (found === undefined && isLast) throw this.corrupt(path, offset);
    const end = found?.sequence ?? durable;
    // The search has found the very frame that was just rejected, with valid checksums and the expected sequence
    // number. So there is no damaged stretch to skip, and the log is corrupt in some other way.
    if (found?.whole === true && found.offset === offset && end === this.next) {
      throw this.corrupt(path, offset);
    }
    if (end > this.next) {
      const known = await identify(this.files, this.paths, offset, salt, this.next, end);
      while (this.next < end) this.substitute(path, offset, known.get(this.next));
    }
    if (found === undefined) return undefined;
    if (found.whole) return found.offset;
    if (found.identity !== undefined) this.substitute(path, found.offset, found.identity);
    return found.offset + found.size;
  }

  /**
   * Passes the next record's placeholder to the visitor, in place of the lost record. Fails if a needed record has no
   * placeholder.
   */
  private substitute(path: string, offset: number, identity: RecordIdentity | undefined): void {
    if (identity === undefined) throw this.corrupt(path, offset);
    const { group, placeholder } = identity;
    if (group === CONTROL_GROUP) {
      this.manifest = decodeManifest(placeholder);
      if (this.manifest === undefined) throw this.corrupt(path, offset);
    } else if (this.isNeeded(group, placeholder.length)) {
      if (placeholder.length === 0) throw this.corrupt(path, offset);
      this.visit(group, placeholder);
      this.lost++;
    }
    this.inventory.add(group, this.next, placeholder, placeholder.length);
    this.next++;
  }

  private async scanRemainder(window: FileWindow, offset: number): Promise<Remainder> {
    if (this.remainder?.offset !== offset) {
      this.remainder = { offset, found: await findTail(window, offset, this.salt ?? 0) };
    }
    return this.remainder.found;
  }

  /**
   * Whether some finished checkpoint has a sequence number beyond the end of the recovered log. A checkpoint is
   * finished only once the log is durable up to its number, so the log must then have lost records.
   */
  private checkpointsBeyond(): boolean {
    for (const { checkpoint } of this.retention.groups.values()) {
      if (checkpoint > this.next) return true;
    }
    return false;
  }

  /**
   * Checks that no file is missing, using the log's manifest, which lists the required files. Without a manifest, the
   * log must start at record 1.
   */
  private checkManifest(first: number): void {
    const claimed = this.manifest?.first ?? 1;
    if (first > claimed) throw this.missing(claimed);
    for (const [group, sequence] of this.manifest?.checkpoints ?? []) {
      if (this.retention.group(group).checkpoint >= sequence) continue;
      const path = join(this.directory, checkpointName(group, sequence));
      throw new StorageError({ code: "missingCheckpoint", path, group, sequence });
    }
  }

  private missing(sequence: number): StorageError {
    const path = join(this.directory, segmentName(sequence));
    return new StorageError({ code: "missingSegment", path, sequence });
  }

  private corrupt(path: string, offset: number): StorageError {
    return new StorageError({ code: "corruptRecord", path, offset, sequence: this.next });
  }
}

/** Returns the sequence number of the last record that an inventory covers. */
function lastOf(payload: Uint8Array): number {
  return readInventory(payload, 0, 0, new Map());
}
