/**
 * All of the store's data: the keys with their history, and the tables of leases, users and alarms.
 * It implements puts and deletions, but knows nothing of requests, errors and responses.
 *
 * The change log holds every change. The key table finds a key's newest change, and the tree finds the keys in a range.
 * Large values are on disk. All changes of one command get the same revision, which {@link Keyspace.commit} makes the
 * current one. docs/internals/tours/etcd-state.md shows how the parts fit together.
 */

import { type Hold, LARGE_VALUE_BYTES, Values } from "@quorate/consensus";

import { type Binary } from "../wire/binary.ts";
import { type KeyValue } from "../wire/kv.ts";
import { AlarmTable } from "./alarms.ts";
import { AuthTable } from "./auth/auth-table.ts";
import { hashBytes, hashText, mix } from "./checksum.ts";
import { type KeyId, KeyTable } from "./key-table.ts";
import { LeaseTable } from "./leases.ts";
import { ChangeLog, isPut, type LogPosition } from "./log.ts";
import { type Change, STEP_COST } from "./segment.ts";
import { KeyTree } from "./tree.ts";

const EMPTY: Uint8Array = new Uint8Array(0);
/**
 * Long work pauses after examining this many keys, which takes about 10 ms for deletions. Other requests run during
 * each pause, so with more pauses the long work would progress too slowly on a busy member.
 */
const SLICE_KEYS = 5000;

export class Keyspace {
  /** Revision of the last change. An empty store is at 1. */
  revision = 1;
  /** The first readable revision; -1 if nothing was compacted. */
  compactRevision = -1;
  /** Number of changes that the command being applied has made so far. */
  changes = 0;
  readonly log: ChangeLog = new ChangeLog();
  /** The large values (more than `LARGE_VALUE_BYTES`) of all changes in the log. */
  readonly values: Values = new Values();
  /** The hash index of all keys that have a change in the log. */
  readonly keys: KeyTable = new KeyTable(this.log);
  /** The ordered index of the same keys, for ranges and counts. */
  readonly tree: KeyTree = new KeyTree(this.keys);
  readonly leases: LeaseTable = new LeaseTable();
  readonly auth: AuthTable = new AuthTable();
  readonly alarms: AlarmTable = new AlarmTable();
  /** Sum of the hashes of the newest changes of all existing keys. */
  liveHash = 0;
  /** A running hash over all changes ever made, in order. It is part of the digest. */
  historyHash = 0;
  /** Size of all existing keys and their values in bytes. */
  liveBytes = 0;
  /** Number of open snapshots and of unreleased {@link hold} calls. While there are any, no history is removed. */
  holds = 0;
  /**
   * The long reads that are in progress (see `Pin`). If a compaction comes after such a read began, the compacted
   * history is not removed until the read has ended.
   */
  readonly readers: Set<{ readonly blocksSweep: boolean; isLost: boolean }> = new Set();
  /** Number of keys that any command or reader has examined since work last paused. */
  private examined = 0;

  /** Whether a snapshot or a reader currently keeps compacted history from being removed. */
  get isPinned(): boolean {
    return this.holds > 0 || [...this.readers].some((reader) => reader.blocksSweep);
  }

  /** Counts the work of reading a change's value, and returns whether the caller must pause now. See {@link spend}. */
  spendOnValue({ segment, slot }: LogPosition): boolean {
    return this.spend((segment.readCostAt(slot) / STEP_COST) * SLICE_KEYS);
  }

  /** Counts examined keys, and returns whether so many were examined that the work must pause now. */
  spend(keys: number): boolean {
    this.examined += keys;
    if (this.examined < SLICE_KEYS) return false;
    this.examined = 0;
    return true;
  }

  /** The revision that the current command's changes get. */
  get nextRevision(): number {
    return this.revision + 1;
  }

  /**
   * The revision that reads within the current command see. It is the next revision once the command has changed
   * something.
   */
  get currentRevision(): number {
    return this.changes > 0 ? this.revision + 1 : this.revision;
  }

  /** Ends the current command and, if it has changed something, increments the revision. */
  commit(): void {
    if (this.changes > 0) this.revision++;
    this.changes = 0;
  }

  /** The newest change of a key, deletions included. */
  newest(key: Binary): LogPosition | undefined {
    return this.newestOf(this.keys.find(key));
  }

  /** The newest change of a key, if the key exists now. */
  living(key: Binary): LogPosition | undefined {
    const newest = this.newest(key);
    return newest !== undefined && isPut(newest) ? newest : undefined;
  }

  /** Puts a value. The lease, if any, must exist. */
  put(key: Binary, value: Uint8Array, lease: string): void {
    const revision = this.nextRevision;
    const id = this.keys.find(key);
    const last = this.newestOf(id);
    let create = revision;
    let version = 1;
    if (last !== undefined) {
      version += last.segment.versionAt(last.slot);
      if (version > 1) create = last.segment.createAt(last.slot);
    }
    const change = { key, revision, sub: this.changes++, create, version, lease, value };
    this.historyHash = mix(this.historyHash, this.recordAfter(change, id, last));
  }

  /** Deletes a key that exists now. */
  delete(key: Binary): void {
    const [revision, sub] = [this.nextRevision, this.changes++];
    this.append({ key, revision, sub, create: 0, version: 0, lease: "", value: EMPTY });
  }

  /**
   * Appends a change with a given revision. The change need not belong to the current command, because it may be
   * imported from an etcd database.
   */
  append(change: Change): void {
    const id = this.keys.find(change.key);
    this.historyHash = mix(this.historyHash, this.recordAfter(change, id, this.newestOf(id)));
  }

  /**
   * Keeps all changes and their values readable until the caller ends the returned hold, even if a snapshot replaces
   * this state meanwhile.
   */
  hold(): Hold {
    const values = this.values.hold();
    let holds = 1;
    this.holds++;
    return {
      end: () => {
        this.holds -= holds;
        holds = 0;
        values.end();
      },
    };
  }

  /**
   * Loads the large values of these changes from disk without blocking, and waits for the repair of damaged ones.
   * Returns undefined if there is nothing to wait for.
   */
  readAhead(places: readonly LogPosition[]): Promise<void> | undefined {
    const refs = places.map(({ segment, slot }) => segment.refAt(slot)).filter((ref) => ref !== 0);
    return refs.length === 0 ? undefined : this.values.prefetch(refs);
  }

  /** Like {@link readAhead}, but much cheaper, because it neither checks the values nor puts them into the cache. */
  pageIn(pages: readonly (readonly LogPosition[])[]): Promise<void> | undefined {
    const refs: number[] = [];
    for (const page of pages) {
      for (const { segment, slot } of page) {
        if (segment.refAt(slot) !== 0) refs.push(segment.refAt(slot));
      }
    }
    return refs.length === 0 ? undefined : this.values.file?.prefetch(refs);
  }

  /**
   * Adds keys from a snapshot to the key table and the tree. The snapshot's changes must already be in the log.
   * @param keys - The keys of one leaf of the tree, with their newest changes. They must be sorted, and greater than
   *   all earlier keys.
   */
  index(keys: readonly { readonly key: Binary; readonly newest: LogPosition }[]): void {
    let live = 0;
    const ids = keys.map(({ key, newest }) => {
      if (isPut(newest)) live++;
      this.noteNewest(key, newest);
      return this.keys.add(key, newest.segment.sequenceAt(newest.slot));
    });
    this.tree.appendLeaf(ids, keys[0]!.key, live);
  }

  /**
   * The key-value pair at a position of the log. A large value is read from the disk.
   * @throws ValueLost
   */
  keyValueAt(place: LogPosition, keysOnly: boolean = false): KeyValue {
    const { segment, slot } = place;
    return {
      key: segment.keyAt(slot),
      createRevision: segment.createAt(slot),
      modRevision: segment.modAt(slot),
      version: segment.versionAt(slot),
      value: keysOnly ? EMPTY : this.valueAt(place),
      lease: segment.leaseAt(slot),
    };
  }

  /**
   * Returns the value of a change. A large value is read from disk.
   * @throws ValueLost if a large value is damaged.
   */
  valueAt({ segment, slot }: LogPosition): Uint8Array {
    const ref = segment.refAt(slot);
    return ref === 0 ? segment.smallValueAt(slot) : this.values.read(ref);
  }

  /** Like {@link valueAt}, but a large value is not cached, and its bytes are valid only until the next read. */
  peekValueAt({ segment, slot }: LogPosition): Uint8Array {
    const ref = segment.refAt(slot);
    return ref === 0 ? segment.smallValueAt(slot) : this.values.peek(ref);
  }

  /** A checksum of the replicated state, equal on all replicas. */
  digest(): number {
    let hash = mix(this.liveHash, this.revision);
    hash = mix(hash, this.compactRevision);
    hash = mix(hash, this.tree.live);
    hash = mix(hash, this.leases.hash);
    for (const more of [this.auth.digest(), this.alarms.digest()]) {
      if (more !== 0) hash = mix(hash, more);
    }
    return (this.historyHash & 0x1f_ffff) * 0x1_0000_0000 + (hash >>> 0);
  }

  /**
   * Removes a deleted key from the tree and the key table. Call it before the key's last change is removed from the
   * log, because both read the key's bytes from there.
   */
  forget(key: Binary): void {
    this.tree.remove(key);
    this.keys.remove(this.keys.find(key)!);
  }

  private newestOf(id: KeyId | undefined): LogPosition | undefined {
    return id === undefined ? undefined : this.keys.newestOf(id);
  }

  /**
   * Appends a change to the log, updates the indexes and totals, and returns the change's hash. `id` and `last` are the
   * key's id and its previous change, if it has any.
   */
  private recordAfter(change: Change, id: KeyId | undefined, last: LogPosition | undefined): number {
    const { key, version, value } = change;
    const hash = hashChange(change);
    const wasLive = last !== undefined && isPut(last);
    if (wasLive) this.noteGone(key, last);
    const ref = value.length > LARGE_VALUE_BYTES ? this.values.append(value) : 0;
    const place = this.log.append(change, hash, last, ref);
    const sequence = place.segment.sequenceAt(place.slot);
    const isLive = version > 0;
    if (id === undefined) this.tree.insert(key, this.keys.add(key, sequence), isLive);
    else {
      this.keys.update(id, sequence);
      if (isLive !== wasLive) this.tree.adjustLiveCount(key, isLive ? 1 : -1);
    }
    this.noteNewest(key, place);
    return hash;
  }

  private noteNewest(key: Binary, { segment, slot }: LogPosition): void {
    if (segment.versionAt(slot) === 0) return;
    this.liveHash = (this.liveHash + segment.hashAt(slot)) | 0;
    this.liveBytes += key.length + segment.valueLengthAt(slot);
    const lease = segment.leaseAt(slot);
    if (lease !== "") this.leases.attach(lease, key, segment.createAt(slot));
  }

  private noteGone(key: Binary, { segment, slot }: LogPosition): void {
    this.liveHash = (this.liveHash - segment.hashAt(slot)) | 0;
    this.liveBytes -= key.length + segment.valueLengthAt(slot);
    const lease = segment.leaseAt(slot);
    if (lease !== "") this.leases.detach(lease, key);
  }
}

/** The hash of a change, equal on all replicas. */
function hashChange({ key, revision, create, version, lease, value }: Change): number {
  let hash = mix(hashBytes(value), hashText(key));
  hash = mix(hash, revision);
  hash = mix(hash, create);
  hash = mix(hash, version);
  if (lease !== "") hash = mix(hash, hashText(lease));
  return hash >>> 0;
}
