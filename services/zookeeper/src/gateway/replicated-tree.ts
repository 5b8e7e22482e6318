/**
 * The interface through which this server's connections use the replicated tree. It submits their commands to the log
 * and fires their watches. A watch always fires before the reply to any request that could show the change.
 */

import { type Clock, GroupCalls, type Outcome, Quota } from "@quorate/service";
import type { Group, ReadLevel } from "@quorate/host";
import type { PeerWarnings } from "@quorate/net";

import { isFenced } from "../state/commands.ts";
import type { StoreResult } from "../state/results.ts";
import type { SessionId } from "../state/session-id.ts";
import type { ZooKeeperStore } from "../state/store.ts";
import { Audit, type AuditLog } from "./audit.ts";
import { LocalSessions } from "./local-sessions.ts";
import { Trace, type TraceLog } from "./trace.ts";
import { Watches } from "./watches.ts";

/** A client's connection, as the owner of a session. */
export interface SessionHolder {
  readonly session: SessionId;
  /** The zxid at which this connection opened or resumed the session. */
  readonly connection: number;
  /** Whether the session was opened in read-only mode. */
  readonly isReadOnly: boolean;
  /** Closes the connection after the pending replies. */
  end(): void;
  /** Closes the connection at once. */
  abort(): void;
}

/** The methods of the replicated group that this service needs. */
export type TreeGroup = Pick<
  Group<StoreResult>,
  | "submit"
  | "withdraw"
  | "whenReadable"
  | "listen"
  | "status"
  | "peers"
  | "members"
  | "isLeader"
  | "nowMs"
  | "quotaBytes"
  | "memoryQuotaBytes"
  | "fault"
  | "isCutOff"
  | "hasCaughtUp"
>;

export interface CallLimits {
  readonly clock: Clock;
  /** The unit of ZooKeeper's time limits, in milliseconds. */
  readonly tickMs: number;
  /** How many ticks a server keeps its clients while it has no leader, as `syncLimit` in zoo.cfg. */
  readonly syncLimit: number;
  /** Timeout of a request that waits for the log. When it expires, the request's connection is closed. */
  readonly requestMs: number;
  /** The clock that measures `requestMs`. Default: `clock`. */
  readonly requestClock?: Pick<Clock, "every">;
  /** The largest packet that a client may send, in bytes. */
  readonly maxPacketBytes: number;
  /** Size of the tree, in bytes, at which writes that add data are refused. */
  readonly treeBytes: number;
  /** Size of the tree's in-memory part, in bytes, at which writes that add data are refused. */
  readonly treeMemoryBytes: number;
  /** Memory for the watches of all connections, in bytes. */
  readonly watchBytes: number;
  /** Logs rejected and failed connections. */
  readonly warnings: Pick<PeerWarnings, "warn"> | undefined;
  /** Receives the lines of {@link Trace}. */
  readonly logger: TraceLog | undefined;
  /** Receives the entries of the audit log, if that is on. */
  readonly auditLog: AuditLog | undefined;
}

/** Allowance for the header that precedes a client's request in the log, including the client's identities. */
const ORIGIN_BYTES = 65_536;
/**
 * Clients are throttled while pending commands exceed this many bytes. It is half of the amount at which the replica
 * rejects commands. A rejection would be worse, because it closes the clients' connections.
 */
const PENDING_BYTES = 32 << 20;

export class ReplicatedTree {
  readonly store: ZooKeeperStore;
  readonly watches: Watches;
  readonly local: LocalSessions = new LocalSessions();
  readonly clock: Clock;
  readonly quota: Quota;
  readonly trace: Trace;
  readonly audit: Audit | undefined;
  /** Whether this server has had no leader for a tick. It then accepts new clients only in read-only mode. */
  isCutOff = false;
  /** Whether this server has had no leader for `syncLimit` ticks, so that it has closed its clients' connections. */
  private hasGivenUp = false;
  private leaderAt: number;
  private readonly tickMs: number;
  private readonly syncLimit: number;
  private readonly group: TreeGroup;
  private readonly calls: GroupCalls<StoreResult>;
  /** Connections to this server by session. */
  private readonly holders = new Map<SessionId, SessionHolder>();

  private replacements = 0;

  constructor(group: TreeGroup, store: ZooKeeperStore, limits: CallLimits) {
    this.group = group;
    this.clock = limits.clock;
    this.tickMs = limits.tickMs;
    this.syncLimit = limits.syncLimit;
    this.leaderAt = this.clock.now();
    this.calls = new GroupCalls(group, {
      timeoutMs: limits.requestMs,
      clock: limits.requestClock ?? limits.clock,
      commandBytes: limits.maxPacketBytes + ORIGIN_BYTES,
      onError: (error) => limits.warnings?.warn("zookeeper", "a reply failed", error),
    });
    this.store = store;
    this.trace = new Trace(limits.logger);
    this.audit = limits.auditLog && new Audit(limits.auditLog);
    store.onEphemeralDeleted = (session, path) => {
      // After a restart the server applies old commands again, and their deletions must not be logged twice.
      if (this.audit !== undefined && this.hasCaughtUp) this.audit.ephemeralDeleted(session, path);
    };
    this.watches = new Watches(limits.watchBytes, (watcher) => {
      const text = `the watches of session 0x${watcher.session.toString(16)} take too much memory: its connection is closed`;
      limits.warnings?.warn("zookeeper", text);
      this.holders.get(watcher.session)?.abort();
    });
    this.quota = new Quota(store, group, { quotaBytes: limits.treeBytes, memoryQuotaBytes: limits.treeMemoryBytes });
    store.observe();
    // Also fire watches for commands that other servers submitted, and handle snapshots installed from them.
    group.listen((output) => {
      if (output.type === "applied" || output.type === "restored") this.notify();
      if (this.hasFault) for (const holder of this.holders.values()) holder.abort();
    });
  }

  /** Whether this replica has a fault, so that its tree must not be shown even to clients that accept stale data. */
  get hasFault(): boolean {
    return this.group.fault !== "";
  }

  /** Whether the tree is known to be at least as new as any state that this server showed before it restarted. */
  get hasCaughtUp(): boolean {
    return this.group.hasCaughtUp;
  }

  /** Whether this server has just started, and has not yet applied all writes that it knows to be committed. */
  get isReplaying(): boolean {
    if (this.hasCaughtUp) return false;
    const { appliedIndex, commitIndex } = this.group.status();
    return appliedIndex < commitIndex;
  }

  /**
   * Submits a command to the log. Calls back with its result, or with undefined if it is unknown whether the command
   * was executed.
   */
  execute(command: Uint8Array, onResult: (result: StoreResult | undefined) => void): void {
    let { length } = command;
    this.quota.reserve(length);
    const onOutcome = (outcome: Outcome<StoreResult>): void => {
      this.quota.release(length);
      // Avoid releasing the quota twice, because this function is called again if it throws.
      length = 0;
      // If one command times out or is rejected for overload, give up all pending commands. Otherwise a client's later
      // write could be executed without its earlier one. Little is lost, because the later commands are stuck behind
      // the failed one anyway.
      const isOverloaded = outcome.type === "refused" && outcome.reason === "tooManyPending";
      if (outcome.type === "timeout" || isOverloaded) this.calls.expireAll();
      this.notify();
      onResult(outcome.type === "done" ? outcome.result : undefined);
    };
    this.calls.execute(command, onOutcome, isFenced(command));
  }

  /**
   * Calls back with true once the local tree contains all writes that were committed before the call, or with false if
   * that fails.
   * @param level - Once the server has caught up, `local` and `stale` wait only until the command that is being applied
   *   has finished.
   */
  synchronize(onCurrent: (isCurrent: boolean) => void, level: ReadLevel = "linearizable"): void {
    this.calls.read(level, (outcome) => {
      this.notify();
      onCurrent(outcome.type === "done");
    });
  }

  /**
   * Whether clients must be throttled because too many requests are waiting for the log.
   * @param most - Maximum number of waiting requests, over all connections.
   */
  isBusy(most: number): boolean {
    return this.calls.size > most || this.quota.pendingBytes > PENDING_BYTES;
  }

  /** Fails all pending requests. */
  close(): void {
    this.calls.close();
  }

  /** Registers a connection that has opened or resumed its session. An earlier connection of that session is closed. */
  attach(holder: SessionHolder): void {
    this.holders.get(holder.session)?.end();
    this.holders.set(holder.session, holder);
    this.trace.session(holder.session, "connected");
  }

  /** Unregisters a connection that has closed. Its session may continue. */
  detach(holder: SessionHolder): void {
    if (this.holders.get(holder.session) !== holder) return;
    this.holders.delete(holder.session);
    this.trace.session(holder.session, "disconnected");
  }

  /** Ends local sessions that have expired. */
  expireLocal(now: number): void {
    for (const session of this.local.expire(now)) this.holders.get(session)?.end();
  }

  /**
   * Closes the connections of clients that another server may serve better. As in ZooKeeper, a server keeps its clients
   * for `syncLimit` ticks without a leader, because they notice a delay much less than a lost connection. Read-only
   * connections are closed as soon as there is a leader again, so that their clients come back to write.
   */
  checkLeader(): void {
    const now = this.clock.now();
    if (!this.group.isCutOff) this.leaderAt = now;
    const ticks = (now - this.leaderAt) / this.tickMs;
    const [isCutOff, hasGivenUp] = [ticks > 1, ticks > this.syncLimit];
    if (isCutOff === this.isCutOff && hasGivenUp === this.hasGivenUp) return;
    this.isCutOff = isCutOff;
    this.hasGivenUp = hasGivenUp;
    for (const holder of this.holders.values()) if (holder.isReadOnly ? !isCutOff : hasGivenUp) holder.abort();
    if (hasGivenUp) this.calls.expireAll();
  }

  /** Fires the watches for all changes since the last call, and closes connections that have lost their session. */
  private notify(): void {
    const { tree, sessions, replacements } = this.store;
    if (replacements !== this.replacements) {
      // The whole tree was replaced, which fires no watches. Close all connections, so that clients reconnect and ask
      // for the changes since their last zxid.
      this.replacements = replacements;
      for (const holder of this.holders.values()) holder.abort();
    }
    for (const session of this.store.takeReleased()) {
      const holder = this.holders.get(session);
      if (holder?.connection !== sessions.get(session)?.connection) holder?.end();
    }
    for (const event of tree.takeEvents()) if (!this.watches.isEmpty) this.watches.fire(event);
  }
}
