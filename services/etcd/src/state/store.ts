/**
 * The replicated state of the etcd service: a multi-version key-value store
 * with transactions, leases and watches, after etcd's v3 data model.
 *
 * {@link EtcdStore.apply} executes the commands in the order of the log; all other methods only
 * read. A rejected command changes nothing.
 */

import { type Codec, decode, MalformedInput, text, uint } from "@quorate/kernel";
import {
  type Applied,
  fencedToken,
  type Preview,
  RowSnapshotSink,
  RowSnapshotSource,
  Slices,
  type SnapshotSink,
  type SnapshotSource,
  type StateMachine,
  type ValueDisk,
  ValueLost,
  type ValueName,
  type ValueRef,
  type Values,
  type Work,
} from "@quorate/consensus";
import type { BoltSource } from "../snapshot/bolt-reader.ts";
import { DatabaseWriter, readDatabase } from "../snapshot/etcd-buckets.ts";
import { type Binary } from "../wire/binary.ts";
import { type KeyValue, type RangeRequest, type TxnRequest } from "../wire/kv.ts";
import {
  readCompaction,
  readDeleteRange,
  readLeaseGrant,
  readLeaseRevoke,
  readPut,
  readTxn,
} from "../wire/kv-codecs.ts";
import { ALARM, alarmChangeCodec, type AlarmTable } from "./alarms.ts";
import { Access, type Caller } from "./auth/access.ts";
import { authChangeCodec } from "./auth/auth-changes.ts";
import { type Accounts } from "./auth/auth-table.ts";
import { refuseCommand, splitCaller } from "./auth/guard.ts";
import { checkDeleteRange, checkLeaseTtl, checkPut, checkRange, checkTxn, isReadOnly } from "./check.ts";
import { fenceCommand, isAboutData, type LeaseExpiry, leaseExpiry, TAG, versionOf } from "./commands.ts";
import { Sweeper } from "./compaction.ts";
import { failing, type Failure, FAILURES } from "./errors.ts";
import { hashInSteps, type HashResult } from "./hash.ts";
import { KeyspaceReader, KeyspaceRows } from "./snapshot-format.ts";
import { Keyspace } from "./keyspace.ts";
import { LeasePreview } from "./lease-preview.ts";
import { type Lease } from "./leases.ts";
import { OperationCounts } from "./operation-counts.ts";
import { deleteRange, put, refuseLease, refusePut, revoke } from "./operations.ts";
import { Pin } from "./pin.ts";
import { checkRevision, range, type RangeResult } from "./range.ts";
import { type EtcdResult, resultCodec, type TxnResult } from "./results.ts";
import { CopyBudget, listOf } from "./selection.ts";
import { sizesOf, type StoreSizes } from "./sizes.ts";
import { transact } from "./txn.ts";
import { copyValue, nameValues, readNeededValues } from "./value-names.ts";
import { countNow, type KeyRange, View } from "./view.ts";
import type { Pause } from "./walk.ts";

/** The state of a lease. */
export interface LeaseInfo {
  readonly id: string;
  /** TTL in seconds. */
  readonly ttl: number;
  /**
   * How often the lease has been renewed. A command to expire the lease carries this count, and is ignored if the count
   * has changed.
   */
  readonly renewals: number;
}

type Begun = EtcdResult | Slices<EtcdResult>;

const SWEPT_PER_STEP = 1024;
/** Replaying a put takes about as long as reading this many bytes of a snapshot. */
const PUT_COST = 800;

export class EtcdStore implements StateMachine<EtcdResult> {
  readonly results: Codec<EtcdResult> = resultCodec;
  readonly operations: OperationCounts = new OperationCounts();
  /**
   * Measures how long the first step of applying each command takes. The gateway's metrics provide this timer, because
   * the store has no clock.
   */
  applyTimer: { begin(): void; end(): void } | undefined;
  private keyspace: Keyspace = new Keyspace();
  private sweeper: Sweeper = new Sweeper();

  /** Revision of the last change. */
  get revision(): number {
    return this.keyspace.revision;
  }

  /** The first readable revision; -1 if nothing was compacted. */
  get compactRevision(): number {
    return this.keyspace.compactRevision;
  }

  get values(): Values {
    return this.keyspace.values;
  }

  versionOf(command: Uint8Array): number | undefined {
    return versionOf(command);
  }

  fenceCommand(floor: number): Uint8Array {
    return fenceCommand(floor);
  }

  apply(command: Uint8Array, _at?: Applied): EtcdResult {
    return Slices.finish(this.applyInSlices(command));
  }

  applyInSlices(command: Uint8Array): Begun {
    this.applyTimer?.begin();
    try {
      return this.authorizeAndRun(command);
    } catch (error) {
      // A malformed command is detected before it changes anything, so it can simply be rejected.
      if (!(error instanceof MalformedInput)) throw error;
      return FAILURES.malformed;
    } finally {
      this.applyTimer?.end();
    }
  }

  preview(): Preview<EtcdResult> {
    return new LeasePreview(this.keyspace);
  }

  // The following methods are reads for gateways. A large command is applied in several steps, and these reads see none
  // of its changes until it has finished.

  /**
   * Keeps the current state readable despite later compactions, for long reads and large results. The caller must
   * release the returned pin.
   */
  pin(): Pin {
    return new Pin(this.keyspace);
  }

  /** The number of keys in a range. */
  countOf(range: KeyRange): number {
    return range.rangeEnd === "" ? 1 : countNow(this.keyspace, range);
  }

  /** Executes a range request and reads all its pairs, in one step. */
  range(request: RangeRequest): RangeResult<readonly KeyValue[]> | Failure {
    const result = Slices.finish(Slices.begin(this.rangeInSteps(request)));
    return result.type === "error" ? result : { ...result, kvs: listOf(result.kvs) };
  }

  /**
   * Starts a range read of the current state, which runs in steps. If commands are applied between the steps, the
   * caller must hold a {@link pin}.
   */
  rangeInSteps(request: RangeRequest): Work<RangeResult | Failure> {
    if (this.alarms.has(ALARM.corrupt)) return failing(FAILURES.corrupt);
    const view = this.view();
    this.operations.add(0, 0, 1);
    const refused = checkRange(request) ?? checkRevision(view, request.revision);
    return refused === undefined ? range(view, request, new CopyBudget()) : failing(refused);
  }

  /** As {@link rangeInSteps}, for a read-only transaction ({@link isReadOnly}). */
  readTxn(request: TxnRequest): Work<TxnResult | Failure> {
    if (this.alarms.has(ALARM.corrupt)) return failing(FAILURES.corrupt);
    const refused = checkTxn(request, Infinity);
    if (refused !== undefined || !isReadOnly(request)) return failing(refused ?? FAILURES.malformed);
    return this.transact(request);
  }

  /** Users and roles. */
  get accounts(): Accounts {
    return this.keyspace.auth;
  }

  /** Alarms that clients have raised. */
  get alarms(): Pick<AlarmTable, "all" | "has"> {
    return this.keyspace.alarms;
  }

  /** Returns the permission checks for a caller. */
  accessOf(caller: Caller): Access {
    return new Access(this.keyspace.auth, this.keyspace.leases, caller);
  }

  lease(id: string): LeaseInfo | undefined {
    return this.keyspace.leases.get(id);
  }

  /** Keys attached to a lease, unordered. */
  leaseKeys(id: string): readonly Binary[] {
    return [...(this.keyspace.leases.get(id)?.keys ?? [])];
  }

  /** All leases, unordered. */
  leases(): readonly LeaseInfo[] {
    return this.keyspace.leases.list();
  }

  /**
   * Returns a view of the current keys. Nothing protects it from compaction, so finish reading it before the next
   * command is applied.
   */
  view(): View {
    return new View(this.keyspace, this.revision);
  }

  /** etcd's HashKV up to a revision, 0 for the current one. */
  hashKv(revision: number = 0): HashResult | Failure {
    const steps = this.hashInSteps(revision);
    let step = steps.next();
    while (step.done !== true) step = steps.next();
    return step.value;
  }

  /** As {@link hashKv}, in steps, between which commands may be applied. */
  hashInSteps(revision: number): Generator<Pause, HashResult | Failure> {
    return hashInSteps(this.keyspace, revision);
  }

  /** Whether {@link sweep} has nothing left to remove. */
  get isSwept(): boolean {
    return this.sweeper.idle;
  }

  /** Makes {@link sweep} start again, and also rewrite the segments in which little would be freed. */
  sweepThoroughly(): void {
    this.sweeper.restart(true);
  }

  /**
   * Removes compacted history, in steps. Returns false if a reader still needs it.
   * @param isThorough - Whether to also rewrite the segments in which little would be freed.
   */
  *sweepInSteps(isThorough: boolean): Work<boolean> {
    if (isThorough) this.sweepThoroughly();
    while (!this.sweep(SWEPT_PER_STEP)) yield;
    return this.sweeper.idle;
  }

  get replayBytes(): number {
    return this.operations.put * PUT_COST;
  }

  get sizeBytes(): number {
    return this.sizes().total - this.keyspace.log.storedBytes;
  }

  sizes(): StoreSizes {
    return sizesOf(this.keyspace);
  }

  /**
   * Continues to remove compacted history. Call it regularly. It does not affect responses, digests or hashes.
   * @param budget - Number of changes to examine; Infinity removes everything.
   * @returns Whether there is nothing more to do now, because all is removed or because a snapshot or a pin still needs
   *   it.
   */
  sweep(budget: number): boolean {
    this.sweeper.sweep(this.keyspace, budget);
    return this.sweeper.idle || this.keyspace.isPinned;
  }

  // The following methods let the replica repair damaged values.

  nameValues(refs: ReadonlySet<ValueRef>): ReadonlyMap<ValueRef, ValueName> {
    return nameValues(this.keyspace, refs);
  }

  copyValue(id: string): Uint8Array | undefined {
    return copyValue(this.keyspace, id);
  }

  checkCommand(command: Uint8Array): void {
    try {
      readNeededValues(this.keyspace, splitCaller(command)[1]);
    } catch (error) {
      if (error instanceof MalformedInput) return;
      // The command needs a damaged value. Do not report that if the user lacks permission for the command, because the
      // error would reveal the key's name. Such a command is rejected anyway, without reading anything.
      const [caller, request] = splitCaller(command);
      const isChecked = error instanceof ValueLost && this.keyspace.auth.enabled;
      if (!isChecked || refuseCommand(this.accessOf(caller), request) === undefined) throw error;
    }
  }

  // The following methods write and install snapshots.

  snapshot(): SnapshotSource {
    return new RowSnapshotSource(new KeyspaceRows(this.keyspace));
  }

  receive(): SnapshotSink {
    return new RowSnapshotSink(new KeyspaceReader());
  }

  install(state: SnapshotSink): void {
    this.replace((state as RowSnapshotSink<KeyspaceReader>).rows.keyspace); // `receive` created this sink.
  }

  /**
   * Opens the current state as a database that etcd can restore. Do not call it while a large command is only partly
   * applied.
   */
  database(): DatabaseWriter {
    return new DatabaseWriter(this.keyspace);
  }

  /**
   * Replaces the state with the content of an etcd database ({@link readDatabase}).
   * @throws MalformedInput if the database is damaged.
   */
  load(database: BoltSource, secret: string, disk?: ValueDisk): void {
    this.replace(readDatabase(database, secret, disk));
  }

  private replace(keyspace: Keyspace): void {
    for (const pin of this.keyspace.readers) pin.isLost = true;
    this.keyspace = keyspace;
    this.sweeper = new Sweeper();
    this.sweeper.restart();
  }

  digest(): number {
    return this.keyspace.digest();
  }

  /** Executes a command if its user has the necessary permissions. */
  private authorizeAndRun(command: Uint8Array): Begun {
    const [caller, request] = splitCaller(command);
    const { auth, alarms } = this.keyspace;
    if (alarms.has(ALARM.corrupt) && isAboutData(request)) return FAILURES.corrupt;
    if (!auth.enabled) return this.dispatch(request);
    return refuseCommand(this.accessOf(caller), request) ?? this.dispatch(request);
  }

  private dispatch(command: Uint8Array): Begun {
    const { keyspace } = this;
    switch (command[0]) {
      case TAG.put: {
        const request = readPut(command, 1, command.length);
        const refused = checkPut(request) ?? refuseInOrder(keyspace, request);
        if (refused !== undefined) return refused;
        const result = put(keyspace, request);
        this.operations.addPut(request);
        keyspace.commit();
        return result;
      }
      case TAG.deleteRange: {
        const request = readDeleteRange(command, 1, command.length);
        const refused = checkDeleteRange(request);
        if (refused !== undefined) return refused;
        this.operations.add(0, 1, request.prevKv ? 1 : 0);
        return Slices.begin(this.commit(deleteRange(keyspace, request)));
      }
      case TAG.txn: {
        const request = readTxn(command, 1, command.length);
        const refused = checkTxn(request, Infinity);
        if (refused !== undefined) return refused;
        return Slices.begin(this.commit(this.transact(request)));
      }
      case TAG.compact:
        return this.compact(readCompaction(command, 1, command.length).revision);
      case TAG.autoCompact:
        return this.compact(decode(uint, command.subarray(1)));
      case TAG.fence:
        // The compaction ends every watch that resumes from a revision of the former cluster.
        keyspace.revision = fencedToken(keyspace.revision, decode(uint, command.subarray(1)));
        return this.compact(keyspace.revision);
      case TAG.auth: {
        const refused = keyspace.auth.apply(decode(authChangeCodec, command.subarray(1)));
        return refused ?? { type: "auth", revision: keyspace.revision };
      }
      case TAG.alarm: {
        const changed = keyspace.alarms.apply(decode(alarmChangeCodec, command.subarray(1)));
        return { type: "alarm", revision: keyspace.revision, changed };
      }
      default:
        return this.dispatchLease(command);
    }
  }

  private transact(request: TxnRequest): Work<TxnResult | Failure> {
    return this.operations.ofTxn(request, transact(new View(this.keyspace, this.revision), request));
  }

  /** Runs a command's work, and then commits its changes as one revision. */
  private *commit(work: Work<EtcdResult>): Work<EtcdResult> {
    const result = yield* work;
    this.keyspace.commit();
    return result;
  }

  private compact(revision: number): EtcdResult {
    const { keyspace } = this;
    if (revision <= keyspace.compactRevision) return FAILURES.compacted;
    if (revision > keyspace.revision) return FAILURES.futureRevision;
    keyspace.compactRevision = revision;
    this.sweeper.restart();
    return { type: "compact", revision: keyspace.revision };
  }

  private dispatchLease(command: Uint8Array): Begun {
    const { keyspace } = this;
    const { leases } = keyspace;
    switch (command[0]) {
      case TAG.leaseGrant: {
        const request = readLeaseGrant(command, 1, command.length);
        return this.grant(request.id, request.ttl);
      }
      case TAG.leaseRevoke: {
        const lease = leases.get(readLeaseRevoke(command, 1, command.length).id);
        if (lease === undefined) return FAILURES.leaseNotFound;
        return Slices.begin(this.revoke(lease));
      }
      case TAG.leaseExpire: {
        const expiry = decode(leaseExpiry, command.subarray(1));
        return Slices.begin(this.expire(expiry.leases));
      }
      case TAG.leaseKeepAlive: {
        const lease = leases.get(decode(text, command.subarray(1)));
        if (lease !== undefined) {
          leases.renew(lease);
          this.operations.leases.renewed++;
        }
        return { type: "leaseKeepAlive", revision: keyspace.revision, ttl: lease?.ttl ?? 0 };
      }
      default:
        return FAILURES.malformed;
    }
  }

  private grant(id: string, ttl: number): EtcdResult {
    const { leases, revision } = this.keyspace;
    if (id === "") return FAILURES.leaseNotFound;
    const refused = checkLeaseTtl(ttl);
    if (refused !== undefined) return refused;
    if (leases.get(id) !== undefined) return FAILURES.leaseExists;
    const granted = Math.max(1, ttl);
    leases.grant(id, granted);
    this.operations.leases.granted++;
    return { type: "leaseGrant", revision, id, ttl: granted };
  }

  private *revoke(lease: Lease): Work<EtcdResult> {
    yield* revoke(this.keyspace, lease);
    this.operations.leases.revoked++;
    return { type: "leaseRevoke", revision: this.keyspace.revision };
  }

  private *expire(due: LeaseExpiry["leases"]): Work<EtcdResult> {
    const { keyspace } = this;
    const expired: string[] = [];
    for (const { id, renewals } of due) {
      const lease = keyspace.leases.get(id);
      if (lease === undefined || lease.renewals !== renewals) continue;
      yield* revoke(keyspace, lease);
      expired.push(id);
      this.operations.leases.revoked++;
      this.operations.leases.expired++;
    }
    return { type: "leaseExpire", revision: keyspace.revision, expired };
  }
}

/**
 * Returns the error of a put outside a transaction, if any. As in etcd, such a put checks its lease before its key,
 * whereas a put in a transaction checks the key first.
 */
function refuseInOrder(keyspace: Keyspace, request: Parameters<typeof refusePut>[1]): Failure | undefined {
  return refuseLease(keyspace, request.lease) ?? refusePut(keyspace, request);
}
