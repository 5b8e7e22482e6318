/**
 * The keys and their history. Implements puts and deletions, without requests, errors and
 * responses.
 *
 * All changes of one command have the same revision, which {@link Keyspace.commit} makes the
 * current one. A log has all changes. A table finds the newest change of a key, and a tree ranges of keys.
 * Large values are on disk.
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
import { PreparedTable } from "./prepared.ts";
import { type Change, STEP_COST } from "./segment.ts";
import { KeyTree } from "./tree.ts";

const EMPTY: Uint8Array = new Uint8Array(0);
/** About 10 ms of deletions. Shorter slices would leave a busy member too little time for them. */
const SLICE_KEYS = 5000;

export class Keyspace {
  /** Revision of the last change. An empty store is at 1. */
  revision = 1;
  /** The first readable revision; -1 if nothing was compacted. */
  compactRevision = -1;
  /** Number of changes in the current command. */
  changes = 0;
  readonly log: ChangeLog = new ChangeLog();
  /** The values of more than `LARGE_VALUE_BYTES`, of all changes in the log. */
  readonly values: Values = new Values();
  /** All keys with a change in the log. */
  readonly keys: KeyTable = new KeyTable(this.log);
  /** The same, in order. */
  readonly tree: KeyTree = new KeyTree(this.keys);
  readonly leases: LeaseTable = new LeaseTable();
  readonly prepared: PreparedTable = new PreparedTable();
  readonly auth: AuthTable = new AuthTable();
  readonly alarms: AlarmTable = new AlarmTable();
  /** Sum of the hashes of the newest changes of all existing keys. */
  liveHash = 0;
  /** A hash over all changes in order. */
  history = 0;
  /** Size of all existing keys and their values in bytes. */
  liveBytes = 0;
  /** Number of open snapshots. While there are any, nothing is removed from the log. */
  pins = 0;
  /** Other readers that take many steps, each with a `Pin`. They keep only what is compacted after they began. */
  readonly readers: Set<{ readonly isInTheWay: boolean; isLost: boolean }> = new Set();
  /** Keys that were examined since the last pause, by any command or reader. */
  private examined = 0;

  /** Whether nothing may be removed from the log now. */
  get isPinned(): boolean {
    return this.pins > 0 || [...this.readers].some((reader) => reader.isInTheWay);
  }

  /** As {@link spend}, for reading the value of a change. */
  spendOnValue({ segment, slot }: LogPosition): boolean {
    return this.spend((segment.readCostAt(slot) / STEP_COST) * SLICE_KEYS);
  }

  /** Counts examined keys. Returns whether the work must pause. */
  spend(keys: number): boolean {
    this.examined += keys;
    if (this.examined < SLICE_KEYS) return false;
    this.examined = 0;
    return true;
  }

  /** The revision of changes in the current command. */
  get nextRevision(): number {
    return this.revision + 1;
  }

  /** The current revision for reads within the current command. */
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
    this.history = mix(this.history, this.recordAfter(change, id, last));
  }

  /** Deletes a key that exists now. */
  delete(key: Binary): void {
    const [revision, sub] = [this.nextRevision, this.changes++];
    this.append({ key, revision, sub, create: 0, version: 0, lease: "", value: EMPTY });
  }

  /** Appends a change, which is not necessarily one of the current command: it may come from the database of an etcd. */
  append(change: Change): void {
    const id = this.keys.find(change.key);
    this.history = mix(this.history, this.recordAfter(change, id, this.newestOf(id)));
  }

  /** Keeps all changes and their values readable, also after another state has been installed. */
  hold(): Hold {
    const values = this.values.hold();
    let pins = 1;
    this.pins++;
    return {
      end: () => {
        this.pins -= pins;
        pins = 0;
        values.end();
      },
    };
  }

  /** Loads the large values of these changes without blocking. Undefined if there is nothing to wait for. */
  readAhead(places: readonly LogPosition[]): Promise<void> | undefined {
    const refs = places.map(({ segment, slot }) => segment.refAt(slot)).filter((ref) => ref !== 0);
    return refs.length === 0 ? undefined : this.values.prefetch(refs);
  }

  /**
   * Adds keys of a snapshot, after its changes.
   * @param keys - A leaf of the tree: keys in order, after all others, with their newest changes.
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

  /** @throws ValueLost */
  valueAt({ segment, slot }: LogPosition): Uint8Array {
    const ref = segment.refAt(slot);
    return ref === 0 ? segment.smallValueAt(slot) : this.values.read(ref);
  }

  /** A checksum of the replicated state, equal on all replicas. */
  digest(): number {
    let hash = mix(this.liveHash, this.revision);
    hash = mix(hash, this.compactRevision);
    hash = mix(hash, this.tree.live);
    hash = mix(hash, this.leases.hash);
    if (this.prepared.size > 0) hash = mix(hash, this.prepared.digest());
    for (const more of [this.auth.digest(), this.alarms.digest()]) {
      if (more !== 0) hash = mix(hash, more);
    }
    return (this.history & 0x1f_ffff) * 0x1_0000_0000 + (hash >>> 0);
  }

  /** Removes a deleted key, before its last change is removed from the log. */
  forget(key: Binary): void {
    this.tree.remove(key);
    this.keys.remove(this.keys.find(key)!);
  }

  private newestOf(id: KeyId | undefined): LogPosition | undefined {
    return id === undefined ? undefined : this.keys.newestOf(id);
  }

  /** As {@link record}, with the id and the last change of the key, if it has any. */
  private recordAfter(
    change: Change,
    id: KeyId | undefined,
    last: LogPosition | undefined,
  ): number {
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
      if (isLive !== wasLive) this.tree.enliven(key, isLive ? 1 : -1);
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
