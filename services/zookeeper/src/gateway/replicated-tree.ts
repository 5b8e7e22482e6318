/**
 * The replicated tree, as the connections of this server access it. Watches fire before the reply
 * to any request that could show the change.
 */

import { type Clock, GroupCalls, type Outcome, Quota } from "@quorate/service";
import type { Group, ReadLevel } from "@quorate/host";
import type { PeerWarnings } from "@quorate/net";

import { isFenced } from "../state/commands.ts";
import type { StoreResult } from "../state/results.ts";
import type { ZooKeeperStore } from "../state/store.ts";
import { LocalSessions } from "./local-sessions.ts";
import { Trace, type TraceLog } from "./trace.ts";
import { Watches } from "./watches.ts";

/** A client's connection, as the owner of a session. */
export interface SessionHolder {
  readonly session: number;
  /** The zxid at which it opened or resumed the session. */
  readonly connection: number;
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
  | "hasCaughtUp"
>;

export interface CallLimits {
  readonly clock: Clock;
  /** The unit of ZooKeeper's time limits, in milliseconds. */
  readonly tickMs: number;
  /** Timeout of a request that waits for the log; its connection is closed then. */
  readonly requestMs: number;
  /** Measures that timeout, if not `clock`. */
  readonly requestClock?: Pick<Clock, "every">;
  /** The largest packet that a client may send, in bytes. */
  readonly maxPacketBytes: number;
  /** Size of the tree at which writes are refused that add data, in bytes. */
  readonly treeBytes: number;
  /** The same for its part in memory. */
  readonly treeMemoryBytes: number;
  /** Memory for the watches of all connections, in bytes. */
  readonly watchBytes: number;
  /** Logs rejected and failed connections. */
  readonly warnings: Pick<PeerWarnings, "warn"> | undefined;
  /** Receives the lines of {@link Trace}. */
  readonly logger: TraceLog | undefined;
}

/** Space for the fields before a client's record in the log, identities included. */
const ORIGIN_BYTES = 65_536;
/** Half of the commands that a replica queues before it rejects others, which ends connections. */
const PENDING_BYTES = 32 << 20;

export class ReplicatedTree {
  readonly store: ZooKeeperStore;
  readonly watches: Watches;
  readonly local: LocalSessions = new LocalSessions();
  readonly clock: Clock;
  readonly quota: Quota;
  readonly trace: Trace;
  /** There has been no leader for some time: writes are impossible, and reads may be stale. */
  isCutOff = false;
  private leaderAt: number;
  private readonly tickMs: number;
  private readonly group: TreeGroup;
  private readonly calls: GroupCalls<StoreResult>;
  /** Connections to this server by session. */
  private readonly holders = new Map<number, SessionHolder>();

  private replacements = 0;

  constructor(group: TreeGroup, store: ZooKeeperStore, limits: CallLimits) {
    this.group = group;
    this.clock = limits.clock;
    this.tickMs = limits.tickMs;
    this.leaderAt = this.clock.now();
    this.calls = new GroupCalls(group, {
      timeoutMs: limits.requestMs,
      clock: limits.requestClock ?? limits.clock,
      commandBytes: limits.maxPacketBytes + ORIGIN_BYTES,
      onError: (error) => limits.warnings?.warn("zookeeper", "a reply failed", error),
    });
    this.store = store;
    this.trace = new Trace(limits.logger);
    this.watches = new Watches(limits.watchBytes, (watcher) => {
      const text = `the watches of session 0x${watcher.session.toString(16)} take too much memory: its connection is closed`;
      limits.warnings?.warn("zookeeper", text);
      this.holders.get(watcher.session)?.abort();
    });
    this.quota = new Quota(store, group, {
      quotaBytes: limits.treeBytes,
      memoryQuotaBytes: limits.treeMemoryBytes,
    });
    store.observe();
    // Applied commands of other servers, and their snapshots.
    group.listen((output) => {
      if (output.type === "applied" || output.type === "restored") this.notify();
      if (this.hasFault) for (const holder of this.holders.values()) holder.abort();
    });
  }

  /** Whether the tree must not be shown to clients, not even to those that accept old data. */
  get hasFault(): boolean {
    return this.group.fault !== "";
  }

  /** Whether the tree is known to be at least as new as any that this server showed before its start. */
  get hasCaughtUp(): boolean {
    return this.group.hasCaughtUp;
  }

  /** Whether this server has just started, and has not yet applied all writes that it knows to be committed. */
  get isReplaying(): boolean {
    if (this.hasCaughtUp) return false;
    const { appliedIndex, commitIndex } = this.group.status();
    return appliedIndex < commitIndex;
  }

  /** Calls back with the result, or with undefined if it is not known whether the command was executed. */
  execute(command: Uint8Array, onResult: (result: StoreResult | undefined) => void): void {
    let { length } = command;
    this.quota.reserve(length);
    const onOutcome = (outcome: Outcome<StoreResult>): void => {
      this.quota.release(length);
      // This function is called again if it throws.
      length = 0;
      // Commands are executed in order, so later ones wait, too. A client's later writes must not be executed without
      // its earlier ones.
      const isOverloaded = outcome.type === "refused" && outcome.reason === "tooManyPending";
      if (outcome.type === "timeout" || isOverloaded) this.calls.expireAll();
      this.notify();
      onResult(outcome.type === "done" ? outcome.result : undefined);
    };
    this.calls.execute(command, onOutcome, isFenced(command));
  }

  /**
   * Calls back once the local tree contains all writes that were committed before the call; with
   * false if that failed.
   * @param level - Once the server has caught up, `local` and `stale` wait only for the end of a command that is being applied.
   */
  synchronize(onCurrent: (isCurrent: boolean) => void, level: ReadLevel = "linearizable"): void {
    this.calls.read(level, (outcome) => {
      this.notify();
      onCurrent(outcome.type === "done");
    });
  }

  /**
   * Whether clients have to wait until the log has accepted more of their requests.
   * @param most - Maximum number of requests that wait for the log, of all connections.
   */
  isBusy(most: number): boolean {
    return this.calls.size > most || this.quota.pendingBytes > PENDING_BYTES;
  }

  /** Ends all pending requests. */
  close(): void {
    this.calls.close();
  }

  /** A connection has opened or resumed its session. */
  attach(holder: SessionHolder): void {
    this.holders.get(holder.session)?.end();
    this.holders.set(holder.session, holder);
    this.trace.session(holder.session, "connected");
  }

  /** A connection has ended. Its session may continue. */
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
   * Checks for a leader. After a tick without one, this server becomes read-only. Each change of
   * the mode closes all connections, so that clients that need to write try another server.
   */
  checkLeader(): void {
    const now = this.clock.now();
    if (this.group.status().leader !== undefined) this.leaderAt = now;
    const isCutOff = now - this.leaderAt > this.tickMs;
    if (isCutOff === this.isCutOff) return;
    this.isCutOff = isCutOff;
    for (const holder of this.holders.values()) holder.abort();
  }

  /** Fires the watches for all changes since the last call, and closes connections that have lost their session. */
  private notify(): void {
    const { tree, sessions, replacements } = this.store;
    if (replacements !== this.replacements) {
      // Clients reconnect and ask for changes since their last zxid.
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
