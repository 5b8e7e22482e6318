/**
 * The replicated state of the ZooKeeper service: the tree, the sessions and the zxid of the last change.
 *
 * Each request and each start or end of a session takes one zxid, even if it fails. The upper half of a zxid is its
 * epoch, which rises with the first command of each leader, and when the lower half is exhausted.
 */

import {
  type Applied,
  fencedToken,
  RowSnapshotSink,
  RowSnapshotSource,
  Slices,
  type SnapshotSink,
  type SnapshotSource,
  type StateMachine,
  type ValueName,
  type ValueRef,
  type Values,
  type Work,
} from "@quorate/consensus";
import { type Codec, MalformedInput, unreachable } from "@quorate/kernel";

import { AvgMinMax } from "../distribution.ts";
import { JuteReader } from "../wire/reader.ts";
import { OPEN_ACL, READ_ACL } from "./acl.ts";
import {
  decodeServerCommand,
  encodeServerCommand,
  isServerCommand,
  LOCAL_SESSION,
  LoggedRequest,
  REQUEST,
  type ServerCommand,
} from "./commands.ts";
import { DataTree, type Moment } from "./data-tree.ts";
import { DigestLog } from "./digest-log.ts";
import { Code } from "./errors.ts";
import { type LoadingTree, StoreReader, StoreRows } from "./snapshot-format.ts";
import { Int } from "./node-table.ts";
import { Operations } from "./operations.ts";
import { WRITE_OPS } from "./requests.ts";
import { ROOT } from "./paths.ts";
import { QUOTA_ROOT, Quotas } from "./quotas.ts";
import { resultCodec, type StoreResult } from "./results.ts";
import type { SessionId } from "./session-id.ts";
import { Sessions } from "./sessions.ts";

/** The type byte of a request that ends its session (-11 in the protocol). */
export const CLOSE_SESSION = 245;

/** Number of zxids in one epoch. The first epoch is 1, as in a new ZooKeeper ensemble. */
export const EPOCH: number = 2 ** 32;
/**
 * The epoch stops rising at this value, so that zxids remain exact JavaScript numbers and stay below the ids of local
 * sessions.
 */
const LAST_EPOCH = 2 ** 19;
/** Number of ephemeral nodes that a command deletes before it yields to the event loop. */
const SLICE_NODES = 2000;
/** Approximate memory of a session. */
const SESSION_BYTES = 400;
export const CONFIG_NODE = "/zookeeper/config";

export class ZooKeeperStore implements StateMachine<StoreResult> {
  readonly results: Codec<StoreResult> = resultCodec;
  tree: DataTree = new DataTree();
  sessions: Sessions = new Sessions();
  /** Whether `/zookeeper/config` names the members. */
  get isConfigured(): boolean {
    return this.configuration.startsWith("server.");
  }

  /** The data of `/zookeeper/config`. */
  get configuration(): string {
    return this.tree.contentAt(this.tree.find(CONFIG_NODE)!) ?? "";
  }

  /** The zxid of the last change of `/zookeeper/config`. */
  get configurationVersion(): number {
    return this.tree.stat(this.tree.find(CONFIG_NODE)!).mzxid;
  }

  /** Number of times that an import or a snapshot has replaced the whole tree. A replacement fires no watches. */
  replacements = 0;
  /** Bytes of the commands that this replica has applied. */
  readonly applied: AvgMinMax = new AvgMinMax();
  /** Number of expired sessions in the commands that this replica has applied. */
  expired = 0;
  /** Hashes of the state at regular zxids, with which operators compare replicas. */
  readonly digests: DigestLog = new DigestLog();
  /** The zxid and wall-clock time of the last snapshot that this replica wrote or installed. */
  lastSnapshot: { readonly zxid: number; readonly timeMs: number } | undefined;
  /** Called for each ephemeral node that is deleted because its session has ended. The audit log sets it. */
  onEphemeralDeleted: ((session: SessionId, path: string) => void) | undefined;
  private loading: LoadingTree | undefined;
  /** Whether a gateway has called {@link observe}. Only then are watch events and ended or moved sessions recorded. */
  private observed = false;
  /** The zxid of the last change. */
  zxid: number = EPOCH;
  /** The consensus term of the last command. Undefined until the first `lead` command. */
  private term: number | undefined;
  /**
   * The sessions that have ended or moved to another connection since the last {@link takeReleased}. They are recorded
   * only after {@link observe}.
   */
  private released: SessionId[] = [];
  /** Sessions that the current command has ended. */
  private readonly ended: { readonly id: SessionId; readonly zxid: number }[] = [];
  /** Number of ephemeral nodes that this replica has deleted so far, over all commands. */
  private deletedEphemerals = 0;
  /** While a large command is half applied: the zxid before that command. Otherwise undefined. */
  private unfinishedAfter: number | undefined;
  /** Hash over all results: equal on replicas that have applied the same commands. */
  private resultsHash = 0;
  private quotas: Quotas = new Quotas(this.tree);
  private operations: Operations = new Operations(this.tree, this.quotas);

  constructor() {
    const start = { zxid: 0, timeMs: 0 };
    this.tree.create("/zookeeper", "", OPEN_ACL, undefined, start);
    this.tree.create(QUOTA_ROOT, "", OPEN_ACL, undefined, start);
    const config = this.tree.create(CONFIG_NODE, "", READ_ACL, undefined, start);
    this.tree.nodes.setInt(config, Int.aversion, -1);
    // The built-in nodes do not count as created children, so that the first sequence number below the root is 0.
    for (const path of [ROOT, "/zookeeper"]) {
      this.tree.nodes.setInt(this.tree.find(path)!, Int.created, 0);
    }
  }

  /**
   * Returns the cluster version that a command needs, or undefined for an unknown command. A request's record is not
   * examined, because it comes from the client.
   */
  versionOf(command: Uint8Array): number | undefined {
    if (command[0] !== REQUEST) return isServerCommand(command) ? 1 : undefined;
    try {
      const { op } = new LoggedRequest(command);
      return op === CLOSE_SESSION || WRITE_OPS.has(op) ? 1 : undefined;
    } catch (error) {
      if (error instanceof MalformedInput) return undefined;
      throw error;
    }
  }

  fenceCommand(floor: number): Uint8Array {
    return encodeServerCommand({ type: "fence", floor });
  }

  apply(command: Uint8Array, at: Applied): StoreResult {
    return Slices.finish(this.applyInSlices(command, at));
  }

  applyInSlices(command: Uint8Array, at: Applied): StoreResult | Slices<StoreResult> {
    if (this.term !== undefined && at.term !== this.term) this.beginEpoch(at);
    const before = this.zxid;
    this.applied.observe(command.length);
    const result = command[0] === REQUEST ? this.request(command, at.timeMs) : this.serve(command, at);
    if (this.ended.length === 0) return this.conclude(before, result);
    const begun = Slices.begin(this.deleteEphemerals(before, result));
    if (begun instanceof Slices) this.unfinishedAfter = before;
    return begun;
  }

  get values(): Values {
    return this.tree.values;
  }

  /**
   * Names damaged values on disk, so that other servers can be asked for a copy. Unlike other stores, this one needs no
   * `checkCommand` to look for damage in advance, because applying a command never reads these values.
   */
  nameValues(refs: ReadonlySet<ValueRef>): ReadonlyMap<ValueRef, ValueName> {
    return new Map([...this.tree.nameValues(refs), ...(this.loading?.tree.nameValues(refs) ?? [])]);
  }

  copyValue(id: string): Uint8Array | undefined {
    return this.tree.copyValue(id) ?? this.loading?.tree.copyValue(id);
  }

  /** Bytes of the data in {@link values}. */
  get storedBytes(): number {
    return this.tree.storedBytes + (this.loading?.tree.storedBytes ?? 0);
  }

  /** An upper estimate of the store's memory, not counting data stored in {@link values}. */
  get memoryBytes(): number {
    const { tree, loading, sessions } = this;
    return tree.memoryBytes + (loading?.tree.memoryBytes ?? 0) + sessions.size * SESSION_BYTES;
  }

  /** Whether a large command is only half applied. Clients must not read the tree then. */
  get isUnfinished(): boolean {
    return this.unfinishedAfter !== undefined;
  }

  /** The zxid of the last change that is fully applied to the tree. */
  get finishedZxid(): number {
    return this.unfinishedAfter ?? this.zxid;
  }

  private beginEpoch({ term }: Applied): void {
    const epoch = Math.floor(this.zxid / EPOCH);
    if (epoch < LAST_EPOCH) this.zxid = (epoch + 1) * EPOCH;
    this.term = term;
  }

  /**
   * Deletes the ephemeral nodes of each session that the command has ended. Each deletion gets the zxid at which its
   * session ended.
   */
  private *deleteEphemerals(before: number, result: StoreResult): Work<StoreResult> {
    for (const { id, zxid } of this.ended.splice(0)) {
      for (const path of this.tree.ephemeralsOf(id)) {
        this.operations.remove(this.tree.find(path)!, zxid);
        this.onEphemeralDeleted?.(id, path);
        if (++this.deletedEphemerals % SLICE_NODES === 0) yield;
      }
    }
    this.unfinishedAfter = undefined;
    return this.conclude(before, result);
  }

  private conclude(before: number, result: StoreResult): StoreResult {
    this.resultsHash = Math.imul(this.resultsHash ^ result.code ^ result.zxid, 0x01000193);
    this.digests.observe(before, this.zxid, this.digest());
    return result;
  }

  private request(command: Uint8Array, timeMs: number): StoreResult {
    const request = new LoggedRequest(command);
    const zxid = ++this.zxid;
    if (request.session !== LOCAL_SESSION) {
      const session = this.sessions.get(request.session);
      if (session === undefined) return { zxid, code: Code.sessionExpired };
      if (session.connection !== request.connection) return { zxid, code: Code.sessionMoved };
    }
    const moment = { zxid, timeMs };
    if (request.op === CLOSE_SESSION) {
      this.end(request.session, moment);
      return { zxid, code: Code.ok };
    }
    const record = new JuteReader(command, request.offset);
    try {
      const { code, op, path, stat, parts } = this.operations.apply(request.op, record, request, moment);
      return { zxid, code, op, path, stat, parts };
    } catch (error) {
      // The server checks each request before it proposes it, so this is a bug.
      if (error instanceof MalformedInput) return { zxid, code: Code.marshalling };
      throw error;
    }
  }

  private serve(bytes: Uint8Array, { timeMs, term }: Applied): StoreResult {
    const command = decodeServerCommand(bytes);
    switch (command.type) {
      case "open":
        return this.open(command, timeMs);
      case "resume":
        return this.resume(command, timeMs);
      case "upgrade":
        return this.upgrade(command, timeMs);
      case "renew":
        for (const id of command.sessions) {
          this.sessions.renew(id, timeMs, { server: command.server });
        }
        return { zxid: this.zxid, code: Code.ok };
      case "start":
        for (const { id } of this.sessions.onServerRestart(command.server, timeMs)) {
          this.end(id, { zxid: ++this.zxid, timeMs });
        }
        return { zxid: this.zxid, code: Code.ok };
      case "lead":
        this.term = term;
        return { zxid: this.zxid, code: Code.ok };
      case "expire":
        for (const { id, renewals } of command.sessions) {
          const session = this.sessions.get(id);
          if (session?.renewals !== renewals) continue;
          this.expired++;
          this.end(id, { zxid: ++this.zxid, timeMs });
        }
        return { zxid: this.zxid, code: Code.ok };
      case "reap":
        for (const path of command.paths) this.reap(path, timeMs);
        return { zxid: this.zxid, code: Code.ok };
      case "load":
        return this.load(command);
      case "reconfigure":
        return command.version === this.configurationVersion
          ? this.configure(command.config, timeMs)
          : { zxid: this.zxid, code: Code.badVersion };
      case "configure":
        return this.configure(command.config, timeMs);
      case "fence":
        return this.fence(command.floor, timeMs);
      default:
        return unreachable(command);
    }
  }

  /**
   * Continues above every zxid that the former ensemble can have reached. The floor counts from the last epoch, because
   * elections would otherwise raise the zxid faster than the floor grows.
   *
   * All sessions end, because that is the only way to tell a client about a node that has gone back in time. A resumed
   * session's watches would fire only for changes after the last zxid that its client has seen.
   */
  private fence(floor: number, timeMs: number): StoreResult {
    this.zxid = fencedToken(this.zxid, LAST_EPOCH * EPOCH + floor);
    // The order must not depend on whether a replica was restored from a snapshot.
    for (const { id } of this.sessions.all().toSorted((a, b) => (a.id < b.id ? -1 : 1))) {
      this.end(id, { zxid: ++this.zxid, timeMs });
    }
    return { zxid: this.zxid, code: Code.ok };
  }

  private open({ timeoutMs, password, server }: Extract<ServerCommand, { type: "open" }>, timeMs: number) {
    // The zxid serves as the session's id, which makes the id unique.
    const zxid = ++this.zxid;
    const session = { id: zxid, timeoutMs, password, connection: zxid, renewals: 0, renewedMs: timeMs, server };
    this.sessions.put(session);
    return { zxid, code: Code.ok, session };
  }

  private upgrade(
    { session: id, timeoutMs, password, server }: Extract<ServerCommand, { type: "upgrade" }>,
    timeMs: number,
  ): StoreResult {
    const times = { timeoutMs, renewals: 0, renewedMs: timeMs };
    // The session was local until now, and local sessions have connection number 0. Keep that number, because the
    // client's next requests may already be in flight with it and must not be rejected.
    this.sessions.put({ id, password, server, connection: 0, ...times });
    return { zxid: ++this.zxid, code: Code.ok };
  }

  private resume(command: Extract<ServerCommand, { type: "resume" }>, timeMs: number): StoreResult {
    const zxid = ++this.zxid;
    const { session: id, password, timeoutMs, server } = command;
    if (this.sessions.get(id)?.password !== password) return { zxid, code: Code.sessionExpired };
    const session = this.sessions.renew(id, timeMs, { timeoutMs, server, connection: zxid });
    this.release(id);
    return session === undefined ? { zxid, code: Code.sessionExpired } : { zxid, code: Code.ok, session };
  }

  /** Ends a session. Its ephemeral nodes are deleted at the end of the command. */
  private end(id: SessionId, { zxid }: Moment): void {
    this.ended.push({ id, zxid });
    this.sessions.delete(id);
    this.release(id);
  }

  /** Starts to record watch events, and sessions that end or move. The gateway must collect both after each change. */
  observe(): void {
    this.observed = true;
    this.tree.recordsEvents = true;
  }

  /**
   * Returns the sessions that have ended or moved to another connection since the last call. Their old connections must
   * be closed.
   */
  takeReleased(): readonly SessionId[] {
    const { released } = this;
    if (released.length > 0) this.released = [];
    return released;
  }

  private release(session: SessionId): void {
    if (this.observed) this.released.push(session);
  }

  private reap(path: string, timeMs: number): void {
    const { tree } = this;
    const row = tree.find(path);
    if (row === undefined || tree.nodes.int(row, Int.children) > 0) return;
    const lifetime = tree.lifetimeAt(row);
    const due =
      lifetime?.type === "container" || (lifetime?.type === "ttl" && tree.stat(row).mtime + lifetime.ttlMs <= timeMs);
    if (due) this.operations.remove(row, ++this.zxid);
  }

  private load({ part, records }: Extract<ServerCommand, { type: "load" }>): StoreResult {
    if (part === "first") {
      this.loading?.tree.release();
      this.loading = { tree: new DataTree(this.values), zxid: 0 };
    }
    const { loading } = this;
    // An earlier part is missing because its server failed, or because another import has begun.
    if (loading === undefined) return { zxid: this.zxid, code: Code.badArguments };
    for (const record of records) {
      // Skip the imported `/zookeeper/config`, because it names the servers of the old ensemble.
      if (record.path === CONFIG_NODE) continue;
      loading.tree.load(record);
      loading.zxid = Math.max(loading.zxid, ...record.longs.slice(0, 3));
    }
    if (part !== "last") return { zxid: this.zxid, code: Code.ok };
    this.loading = undefined;
    loading.tree.load(this.tree.record(this.tree.find(CONFIG_NODE)!));
    this.sessions = new Sessions();
    this.tree.release();
    this.replace(loading.tree, Math.max(this.zxid, loading.zxid) + 1);
    return { zxid: this.zxid, code: Code.ok };
  }

  private replace(tree: DataTree, zxid: number): void {
    tree.recordsEvents = this.observed;
    this.tree = tree;
    this.zxid = zxid;
    this.quotas = new Quotas(tree);
    this.quotas.reload();
    this.operations = new Operations(tree, this.quotas);
    this.replacements++;
  }

  private configure(config: string, timeMs: number): StoreResult {
    const zxid = ++this.zxid;
    const text = `${config}\nversion=${zxid.toString(16)}`;
    const row = this.tree.find(CONFIG_NODE)!;
    this.tree.setData(row, text, { zxid, timeMs });
    // ZooKeeper always reports version -1 for this node.
    this.tree.nodes.setInt(row, Int.version, -1);
    return { zxid, code: Code.ok };
  }

  snapshot(): SnapshotSource {
    const { tree, loading, sessions, zxid, term } = this;
    this.lastSnapshot = { zxid, timeMs: Date.now() };
    const state = { tree, loading, sessions, zxid, term, resultsHash: this.resultsHash >>> 0 };
    return new RowSnapshotSource(new StoreRows(state));
  }

  receive(): SnapshotSink {
    return new RowSnapshotSink(new StoreReader());
  }

  install(snapshot: SnapshotSink): void {
    // The cast is safe because every sink comes from {@link receive}.
    const { state } = (snapshot as RowSnapshotSink<StoreReader>).rows;
    this.unfinishedAfter = undefined;
    this.loading = state.loading;
    this.sessions = state.sessions;
    this.resultsHash = state.resultsHash;
    this.term = state.term;
    this.replace(state.tree, state.zxid);
    this.lastSnapshot = { zxid: state.zxid, timeMs: Date.now() };
  }

  /**
   * A checksum of the state. It covers the results of all commands, and each node's path, data, access control list and
   * stat.
   */
  digest(): number {
    return (this.resultsHash + this.tree.nodes.checksum) >>> 0;
  }
}
