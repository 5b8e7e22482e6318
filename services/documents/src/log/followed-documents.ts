/**
 * The documents that an instance _follows_: it has fetched them from the table into its store, and applies each further
 * entry to them. The table may hold far more than fits into memory, so an instance follows only what is in use.
 *
 * The leader also follows every document that changes anywhere, because it calls the `change` hook and writes the
 * snapshots.
 */

import type { Clock } from "@quorate/service";

import { type DocumentResult, isKnown } from "../state/commands.ts";
import { packDocument, unpackDocument } from "../state/document-format.ts";
import type { DocumentStore } from "../state/document-store.ts";
import { SeparateFetches } from "./separate-fetches.ts";
import { type Entry, type FetchedDocument, LARGE_BYTES, type Snapshot } from "./table.ts";

export interface FollowingOptions {
  readonly documents: DocumentStore;
  readonly clock: Clock;
  /** Whether this instance has a `change` hook. */
  readonly hasHook: boolean;
  /** Smaller limits, with which a short simulation reaches them. */
  readonly limits?: Limits;
}

interface Limits {
  /** A document is forgotten after this long without use. */
  readonly unusedMs: number;
  /** A document gets a snapshot after this long without an entry. */
  readonly quietMs: number;
  /**
   * While a document keeps changing, it gets a snapshot only when its entries are larger than both this and its last
   * snapshot.
   */
  readonly tailBytes: number;
  /** Once the followed documents take this much, those that nobody has open are forgotten as soon as possible. */
  readonly memoryLimitBytes: number;
}

interface Followed {
  usedMs: number;
  /** The time of the last entry, by the database's clock. */
  enteredMs: number;
  /** The size of the last snapshot, and that of the entries since. */
  snapshotBytes: number;
  tailBytes: number;
  /** The version number of the document's last change. */
  lastChange: number;
  /** How many snapshots were begun since the last one that was saved, and the earliest time for the next. */
  attempts: number;
  dueMs: number;
}

export interface DueSnapshot extends Snapshot {
  /** Takes the result of the attempt to save the snapshot. */
  readonly end: (isSaved: boolean) => void;
}

const LIMITS: Limits = { unusedMs: 30_000, quietMs: 300_000, tailBytes: 64 << 10, memoryLimitBytes: 128 << 20 };
/** What an entry takes in the table and its indexes, besides its command. */
const ROW_BYTES = 150;
/** The backlog may always hold this many documents, so that a few large ones that keep failing do not stop it. */
const BACKLOG_DOCUMENTS = 16;
/** Snapshots are taken for this long at a time, because edits wait meanwhile. */
const PACKING_MS = 20;
/** The pause after a failed snapshot. It doubles with each failure, up to `quietMs`. */
const RETRY_MS = 1000;

export function unreadable(name: string): string {
  return `the document ${name} is damaged in the database, or was written by a later release of Quorate, to which you must upgrade`;
}

export class FollowedDocuments {
  /** The documents to fetch, oldest first. */
  readonly wanted: Set<string> = new Set();
  readonly separate: SeparateFetches = new SeparateFetches();
  /**
   * The sizes of the documents that were neither open nor changed since they were fetched, such as those of the
   * backlog, and their sum.
   */
  private readonly untouched = new Map<string, number>();
  private untouchedBytes = 0;
  private readonly all = new Map<string, Followed>();
  private readonly options: Required<FollowingOptions>;

  constructor(options: FollowingOptions) {
    this.options = { limits: LIMITS, ...options };
  }

  /**
   * Whether the leader may fetch more of the backlog. Documents that are in use do not count, because they may stay for
   * ever.
   */
  get hasRoomForBacklog(): boolean {
    return this.untouched.size < BACKLOG_DOCUMENTS || this.untouchedBytes <= this.options.limits.memoryLimitBytes;
  }

  /** Notes that a document is needed. Returns whether the store has it, and otherwise has it fetched. */
  use(name: string): boolean {
    const followed = this.all.get(name);
    if (followed !== undefined) followed.usedMs = this.options.clock.now();
    else if (!this.separate.has(name)) this.wanted.add(name);
    return followed !== undefined;
  }

  /**
   * Marks a document to be fetched in a separate call, so that a large or unreadable one cannot delay the edits of all
   * others.
   */
  fetchSeparately(name: string): void {
    if (this.wanted.delete(name)) this.separate.add(name);
  }

  /**
   * Begins to follow a document. Returns false instead if its snapshot or an entry is damaged, or too new for this
   * release.
   */
  add(name: string, { state, entries }: FetchedDocument): boolean {
    const { documents, clock } = this.options;
    this.wanted.delete(name);
    const packed = state ? unpackDocument(state) : { document: undefined, lastChange: 0 };
    if (packed === undefined || !entries.every(({ command }) => isKnown(command))) return false;
    const { document, lastChange } = packed;
    if (document !== undefined) documents.adopt(document);
    this.all.set(name, {
      usedMs: clock.now(),
      enteredMs: 0,
      snapshotBytes: state?.length ?? 0,
      tailBytes: 0,
      lastChange,
      attempts: 0,
      dueMs: -Infinity,
    });
    for (const entry of entries) this.apply(entry);
    const bytes = documents.documents.get(name)?.bytes ?? 0;
    this.untouched.set(name, bytes);
    this.untouchedBytes += bytes;
    return true;
  }

  /**
   * Applies an entry and returns its result, if its document is followed.
   * @throws Error if this release does not know the command. Skipping it would give this instance another document than
   *   the others have.
   */
  apply({ name, command, timeMs }: Entry): DocumentResult | undefined {
    const [{ documents }, followed] = [this.options, this.all.get(name)];
    if (followed === undefined) return undefined;
    if (!isKnown(command)) throw new Error(unreadable(name));
    // Count each document's changes separately. Their numbers would otherwise depend on what else this instance
    // follows.
    documents.changes.version = followed.lastChange;
    const result = documents.apply(command, { timeMs });
    if (followed.lastChange !== documents.changes.version) this.touch(name);
    followed.lastChange = documents.changes.version;
    followed.tailBytes += ROW_BYTES + command.length;
    followed.enteredMs = timeMs;
    return result;
  }

  /**
   * Returns some of the snapshots that are due. While people type, a snapshot costs no more than the entries that it
   * replaces. A deleted document gets one at once, so that its content leaves the table. A snapshot that is large or
   * has failed before comes alone.
   * @param nowMs - The database's time.
   */
  dueSnapshots(nowMs: number): readonly DueSnapshot[] {
    const { documents, clock, limits } = this.options;
    const startMs = clock.now();
    const snapshots: DueSnapshot[] = [];
    let bytes = 0;
    for (const [name, { tailBytes, snapshotBytes, enteredMs, attempts, dueMs }] of this.all) {
      if (tailBytes === 0 || dueMs > startMs) continue;
      const document = documents.documents.get(name);
      const isQuiet = nowMs - enteredMs >= (this.isOverMemoryLimit ? limits.unusedMs : limits.quietMs);
      const isLong = tailBytes >= Math.max(limits.tailBytes, snapshotBytes);
      if (!isQuiet && !isLong && document?.exists === true) continue;
      bytes += document?.bytes ?? 0;
      const isAlone = attempts > 0 || bytes > LARGE_BYTES;
      if (!isAlone || snapshots.length === 0) snapshots.push(this.snapshotOf(name));
      if (isAlone || clock.now() > startMs + PACKING_MS) break;
    }
    return snapshots;
  }

  /** Forgets the documents that are no longer in use. */
  sweep(isLeader: boolean, isInUse: (name: string) => boolean): void {
    const { documents, clock, hasHook, limits } = this.options;
    const [{ changes }, nowMs] = [documents, clock.now()];
    for (const [name, followed] of this.all) {
      const awaitsHook = hasHook && (isLeader ? changes.pending.has(name) : changes.awaited(name) !== undefined);
      if (isInUse(name)) {
        followed.usedMs = nowMs;
        this.touch(name);
      } else if (awaitsHook || (isLeader && followed.tailBytes > 0)) continue;
      else if (this.isOverMemoryLimit || nowMs - followed.usedMs >= limits.unusedMs) this.forget(name);
    }
  }

  clear(): void {
    for (const name of this.all.keys()) this.forget(name);
    this.separate.clear();
  }

  private get isOverMemoryLimit(): boolean {
    const { documents, limits } = this.options;
    return documents.storedBytes + documents.memoryBytes > limits.memoryLimitBytes;
  }

  private snapshotOf(name: string): DueSnapshot {
    const [{ documents, clock, limits }, followed] = [this.options, this.all.get(name)!];
    const { lastChange, tailBytes } = followed;
    // Move the document to the end of the queue before packing it. If packing throws, the other documents then still
    // get their snapshots.
    this.all.delete(name);
    this.all.set(name, followed);
    const pauseMs = Math.min(limits.quietMs, RETRY_MS * 2 ** followed.attempts++);
    followed.dueMs = clock.now() + pauseMs;
    const state = packDocument({ document: documents.whole(name), lastChange });
    const end = (isSaved: boolean): void => {
      followed.dueMs = clock.now() + (isSaved ? 0 : pauseMs);
      if (!isSaved) return;
      followed.attempts = 0;
      followed.snapshotBytes = state.length;
      // Further entries may have come while the snapshot was on its way.
      followed.tailBytes -= tailBytes;
    };
    return { name, state, isUndelivered: documents.changes.pending.has(name), end };
  }

  private touch(name: string): void {
    this.untouchedBytes -= this.untouched.get(name) ?? 0;
    this.untouched.delete(name);
  }

  private forget(name: string): void {
    this.touch(name);
    this.all.delete(name);
    this.options.documents.forget(name);
  }
}
