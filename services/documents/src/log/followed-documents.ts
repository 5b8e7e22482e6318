/**
 * The documents that an instance _follows_: it has fetched them from the table into its store, and applies each further entry to them.
 * The table may hold far more than fits into memory, so an instance follows only what is in use.
 *
 * The leader also follows every document that changes anywhere, because it calls the `change` hook and writes the snapshots.
 */

import type { Clock } from "@quorate/service";

import type { DocumentResult } from "../state/commands.ts";
import { packDocument, unpackDocument } from "../state/document-format.ts";
import type { DocumentStore } from "../state/document-store.ts";
import type { Entry, FetchedDocument, Snapshot } from "./table.ts";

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
  /** Until then, it gets one only when its entries are larger than both this and its last snapshot. */
  readonly tailBytes: number;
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
}

const LIMITS: Limits = { unusedMs: 30_000, quietMs: 300_000, tailBytes: 64 << 10 };
/** What an entry takes in the table and its indexes, besides its command. */
const ROW_BYTES = 150;
/** Once the followed documents take this much, those that nobody has open are forgotten as soon as possible. */
const CROWDED_BYTES = 128 << 20;
/** Snapshots are taken for this long at a time, because edits wait meanwhile. */
const PACKING_MS = 20;

export class FollowedDocuments {
  /** The documents to fetch, oldest first. */
  readonly wanted: Set<string> = new Set();
  private readonly all = new Map<string, Followed>();
  private readonly options: Required<FollowingOptions>;

  constructor(options: FollowingOptions) {
    this.options = { limits: LIMITS, ...options };
  }

  get isCrowded(): boolean {
    const { storedBytes, memoryBytes } = this.options.documents;
    return storedBytes + memoryBytes > CROWDED_BYTES;
  }

  /** Notes that a document is needed. Returns whether the store has it, and otherwise adds it to {@link wanted}. */
  use(name: string): boolean {
    const followed = this.all.get(name);
    if (followed === undefined) this.wanted.add(name);
    else followed.usedMs = this.options.clock.now();
    return followed !== undefined;
  }

  /** Begins to follow a document. Returns false instead if its snapshot is damaged. */
  add(name: string, { state, entries }: FetchedDocument): boolean {
    const { documents, clock } = this.options;
    this.wanted.delete(name);
    const packed = state ? unpackDocument(state) : { document: undefined, lastChange: 0 };
    if (packed === undefined) return false;
    const { document, lastChange } = packed;
    if (document !== undefined) documents.adopt(document);
    this.all.set(name, {
      usedMs: clock.now(),
      enteredMs: 0,
      snapshotBytes: state?.length ?? 0,
      tailBytes: 0,
      lastChange,
    });
    for (const entry of entries) this.apply(entry);
    return true;
  }

  /** Applies an entry and returns its result, if its document is followed. */
  apply({ name, command, timeMs }: Entry): DocumentResult | undefined {
    const [{ documents }, followed] = [this.options, this.all.get(name)];
    if (followed === undefined) return undefined;
    // Count each document's changes separately. Their numbers would otherwise depend on what else this instance follows.
    documents.changes.version = followed.lastChange;
    const result = documents.apply(command, { timeMs });
    followed.lastChange = documents.changes.version;
    followed.tailBytes += ROW_BYTES + command.length;
    followed.enteredMs = timeMs;
    return result;
  }

  /**
   * Returns some of the snapshots that are due. While people type, a snapshot costs no more than the entries that it replaces. A deleted
   * document gets one at once, so that its content leaves the table.
   * @param nowMs - The database's time.
   */
  dueSnapshots(nowMs: number): readonly Snapshot[] {
    const { documents, clock, limits } = this.options;
    const endMs = clock.now() + PACKING_MS;
    const snapshots: Snapshot[] = [];
    for (const [name, { tailBytes, snapshotBytes, enteredMs, lastChange }] of this.all) {
      if (tailBytes === 0) continue;
      const isQuiet = nowMs - enteredMs >= (this.isCrowded ? limits.unusedMs : limits.quietMs);
      const isLong = tailBytes >= Math.max(limits.tailBytes, snapshotBytes);
      if (!isQuiet && !isLong && documents.documents.get(name)?.exists === true) continue;
      const state = packDocument({ document: documents.whole(name), lastChange });
      snapshots.push({ name, state, isUndelivered: documents.changes.pending.has(name) });
      if (clock.now() > endMs) break;
    }
    return snapshots;
  }

  /** Notes that a snapshot is in the table. No entry may have been applied since it was taken. */
  onSaved({ name, state }: Snapshot): void {
    Object.assign(this.all.get(name)!, { snapshotBytes: state.length, tailBytes: 0 });
  }

  /** Forgets the documents that are no longer in use. */
  sweep(isLeader: boolean, isInUse: (name: string) => boolean): void {
    const { documents, clock, hasHook, limits } = this.options;
    const [{ changes }, nowMs] = [documents, clock.now()];
    for (const [name, followed] of this.all) {
      const awaitsHook = hasHook && (isLeader ? changes.pending.has(name) : changes.awaited(name) !== undefined);
      if (isInUse(name)) followed.usedMs = nowMs;
      else if (awaitsHook || (isLeader && followed.tailBytes > 0)) continue;
      else if (this.isCrowded || nowMs - followed.usedMs >= limits.unusedMs) this.forget(name);
    }
  }

  clear(): void {
    for (const name of this.all.keys()) this.forget(name);
  }

  private forget(name: string): void {
    this.all.delete(name);
    this.options.documents.forget(name);
  }
}
