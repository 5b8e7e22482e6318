/**
 * `Group` is how a service uses its replicated state machine on this node. It executes commands exactly once, reads at
 * several consistency levels, changes the members and transfers leadership. Each of these calls becomes a request to
 * the replica, through the group's driver.
 * @example
 * const group = node.replicate({ id: 1, name: "journal", machine: new Journal() });
 * await node.start();
 * const line = await group.execute(new TextEncoder().encode("hello"));
 */

import {
  type Readiness,
  type VersionedCommand,
  type NodeReplica,
  type Configuration,
  type EngineName,
  type Generation,
  type Index,
  type VirtualLog,
  type VirtualLogVocabulary,
  members as allMembers,
  type MembershipChange,
  type Once,
  type PeerStatus,
  type ReplicaOutput,
  type ReplicaResponse,
  type ReplicaVocabulary,
  type Role,
  type Scanned,
  type StateMachine,
  type Term,
  traitsOf,
  type ValueSizes,
  writeMove,
} from "@quorate/consensus";
import { nameOf, replacementIn } from "@quorate/consensus/admission";
import type { NodeId, RequestId } from "@quorate/kernel";

import type { Driver } from "../driver.ts";
import { HostError } from "../errors.ts";
import { groupState, type OpenGroupState } from "./group-state.ts";
import { LatencySamples } from "./latency.ts";
import { LogClock, type TimeSource } from "./log-clock.ts";
import { diskIdIn, namedConfiguration, withDiskIds, withNames } from "../disk-ids.ts";
import { type GroupLog, NamedLog } from "./named-log.ts";
import { defragment } from "./defragment.ts";
import { damageOf, type ScrubStep, type ValueDamage, type Verified, verifyValues } from "./verify.ts";

/**
 * How fresh a read must be.
 * - `linearizable` sees every command that was answered before the read began. `lease` promises the same, but relies on
 *   clocks.
 * - `local` sees this member's state, which may lag but is never older than what the member has shown before. It needs
 *   no quorum, except once after each start: see {@link Group.hasCaughtUp}.
 * - `stale` never needs a quorum. It sees everything that this member knows to be committed, which after a restart may
 *   be less than it has shown before. Use it only where an operator or a client has asked for that.
 */
export type ReadLevel = "linearizable" | "lease" | "local" | "stale";

/** Explains to clients and operators why a member does not answer while {@link Group.hasCaughtUp} is false. */
export const NOT_CAUGHT_UP = "it has not caught up with a majority since its start, so its state may be out of date";

export interface GroupStatus {
  readonly name: string;
  /**
   * The consensus protocol that the group uses now. `generation` starts at 1 and increases each time the group switches
   * protocols.
   */
  readonly engine: string;
  readonly generation: number;
  readonly role: Role;
  readonly term: Term;
  readonly leader: NodeId | undefined;
  readonly commitIndex: Index;
  readonly appliedIndex: Index;
  readonly lastIndex: Index;
  readonly voters: readonly NodeId[];
  readonly learners: readonly NodeId[];
  /** The cluster version recorded in the log. `supportedVersion` is the highest one that this release supports. */
  readonly version: number;
  readonly supportedVersion: number;
  /** See {@link Group.fault}. */
  readonly fault: string;
  /** See {@link Group.hasCaughtUp}. */
  readonly hasCaughtUp: boolean;
  /** Whether the leader has been unable to commit for several seconds, although a majority answers its heartbeats. */
  readonly isStalled: boolean;
  /** Sizes of the large values that the state machine keeps on disk. Undefined if it keeps none. */
  readonly values?: ValueSizes | undefined;
  readonly damage?: ValueDamage | undefined;
  /** Bytes received so far of an incoming snapshot. Undefined if no snapshot is arriving. */
  readonly receivedBytes?: number | undefined;
}

export interface Member {
  readonly node: NodeId;
  /**
   * The member's role. A `promotable` member is a learner that becomes a voter once it has caught up. A `leaving`
   * member still votes until its removal is committed.
   */
  readonly part: "voter" | "learner" | "promotable" | "leaving";
  /** The member's peer address as `HOST:PORT`. It is `""` for founders, whose addresses come from the settings. */
  readonly address: string;
  readonly priority: number;
}

type GroupDriver<Result> = Pick<Driver<ReplicaVocabulary<VirtualLogVocabulary, Result>>, "request" | "now"> & {
  readonly isDiskStalled?: boolean;
};

const DEFAULT_TIMEOUT_MS = 10_000;

export class Group<Result> {
  /** The group's id, which is the same on every node. */
  readonly id: number;
  readonly name: string;
  /** The state of this node's log. */
  readonly log: GroupLog;
  /** Sampled latencies of the commands that were submitted on this node. */
  readonly latencies: LatencySamples = new LatencySamples();
  /** Set by the node when the group has stopped here. A stopped group reports no leader. */
  isStopped = false;
  private readonly driver: GroupDriver<Result>;
  private readonly replica: NodeReplica<VirtualLogVocabulary, Result>;
  private readonly virtualLog: VirtualLog;
  private readonly clock: LogClock;
  private readonly listeners = new Set<(output: ReplicaOutput) => void>();
  private readonly onError: (error: unknown) => void;

  constructor(
    id: number,
    name: string,
    driver: GroupDriver<Result>,
    replica: NodeReplica<VirtualLogVocabulary, Result>,
    virtualLog: VirtualLog,
    onError: (error: unknown) => void,
    time: TimeSource,
  ) {
    this.clock = new LogClock(time);
    this.onError = onError;
    this.id = id;
    this.name = name;
    this.driver = driver;
    this.replica = replica;
    this.log = new NamedLog(virtualLog);
    this.virtualLog = virtualLog;
  }

  /** This node's instance of the state machine. Only read from it, and only after {@link whenReadable}. */
  get machine(): StateMachine<Result> {
    return this.replica.machine;
  }

  /**
   * The group's membership as the consensus protocol sees it, with each member identified by the id of its disk. For
   * internal use by the node. Services should use {@link log}, which shows member names.
   */
  get disks(): Configuration {
    return this.replica.log.configuration;
  }

  /** The consensus protocol that this node's log uses now, with its generation number. */
  get generation(): Generation {
    return this.virtualLog.generation;
  }

  get appliedIndex(): Index {
    return this.replica.applied;
  }

  /**
   * The timestamp that a command would get now, in milliseconds since 1970. Compare the times in {@link machine} only
   * with this clock.
   */
  get nowMs(): number {
    const logMs = this.replica.execution.timeMs;
    // A follower's clock may be wrong if it has not been compared with any peer's, as after a start or in a partition.
    // A command with a wrong timestamp could still reach the log later. So use the log's latest timestamp instead.
    return this.clock.source.isUnchecked === true && !this.isLeader ? logMs : this.clock.now(logMs);
  }

  /** Whether the disk has lost the state, so that only a snapshot from another member can restore it. */
  get hasLostState(): boolean {
    return this.replica.execution.isLost;
  }

  /**
   * The reason why this node's state is wrong or is being replaced, so that it must not serve clients. Otherwise "".
   */
  get fault(): string {
    const { fault } = this.replica;
    return fault && withNames(fault);
  }

  /** Whether this node's disk has completed none of the group's writes for a few seconds. */
  get isDiskStalled(): boolean {
    return this.driver.isDiskStalled === true;
  }

  /**
   * Whether this member takes no part in the group's progress right now: it knows no leader, or its disk hangs while
   * another member leads. A leader whose disk hangs is not cut off, because it either gives way soon or is the only
   * member.
   */
  get isCutOff(): boolean {
    const { leader, role } = this.replica.log;
    return leader === undefined || (this.isDiskStalled && role !== "leader");
  }

  /**
   * Whether this member has caught up with a majority at least once since it started. Until then, {@link machine} may
   * be older than what the member showed before its restart, so it must not be shown to anybody.
   *
   * Once true, this stays true, even without a quorum. The `caughtUp` output announces the change, and `local` reads
   * wait for it.
   */
  get hasCaughtUp(): boolean {
    return this.replica.hasCaughtUp;
  }

  /**
   * The reason why clients must not read {@link machine} right now, or "" if they may. This is for callers that cannot
   * wait for a `local` read.
   */
  get readFault(): string {
    return this.fault || (this.hasCaughtUp ? "" : NOT_CAUGHT_UP);
  }

  /**
   * The limit on the state's size. Each voter proposes a limit, and the highest value that a majority allows is used.
   * Undefined until the log has recorded a limit.
   */
  get quotaBytes(): number | undefined {
    return this.replica.execution.settings.quotaBytes || undefined;
  }

  /** Like {@link quotaBytes}, but for the part of the state that is kept in memory. */
  get memoryQuotaBytes(): number | undefined {
    return this.replica.execution.settings.memoryQuotaBytes || undefined;
  }

  /**
   * Whether this node should perform a leader's duties. It is false on a leader with a {@link fault}, because decisions
   * must not be based on a wrong state.
   */
  get isLeader(): boolean {
    return this.replica.log.role === "leader" && !this.isStopped && this.fault === "";
  }

  /** Time since the last request, message or timer of the group on this node. */
  get idleMs(): number {
    return this.clock.source.now() - this.driver.now;
  }

  /**
   * Whether the log has been closed for good, so that no more commands will be executed. This happens if the log is
   * sealed without naming a protocol to continue it.
   */
  get hasEnded(): boolean {
    return this.replica.seal !== undefined;
  }

  /**
   * Executes a command exactly once, and calls `onResponse` with the result. This is the hot path, so there is no
   * promise and no deadline. Do not change the command's bytes afterwards. Returns an id for {@link withdraw}.
   *
   * Commands from this node are executed in the order of the calls, except that one which waits for a damaged value to
   * be repaired may be overtaken (replica-S22). During `onResponse`, {@link machine} reflects no later command, unless
   * a snapshot has replaced its state (replica-S13).
   */
  submit(command: Uint8Array, onResponse: (response: ReplicaResponse<Result>) => void): RequestId {
    const timeMs = this.nowMs;
    const request = { type: "execute", command, timeMs, once: undefined } as const;
    const onEnd = this.latencies.begin(timeMs);
    if (onEnd === undefined) return this.driver.request(request, onResponse);
    return this.driver.request(request, (response) => {
      onEnd(response.type === "executed");
      onResponse(response);
    });
  }

  /**
   * Stops resending a command. Otherwise this node keeps sending it until a leader has executed it. The command may
   * still be executed if it has already reached any node's log.
   * @param isOrdered - Set this if later commands depend on this one. A command that was already sent is then not
   *   withdrawn, so that they cannot run without it.
   */
  withdraw(command: RequestId, isOrdered: boolean = false): void {
    this.replica.outbox.withdraw(command, isOrdered);
  }

  /** Calls `onResponse` when {@link machine} is fresh enough for a read at `level`, or when the read is rejected. */
  whenReadable(level: ReadLevel, onResponse: (response: ReplicaResponse<Result>) => void): void {
    this.driver.request({ type: "read", level }, onResponse);
  }

  /**
   * Executes a command once and resolves to its result.
   *
   * @throws HostError `overloaded`, `rejected`, `timeout` (unknown outcome) or `sessionLost`.
   */
  async execute(
    command: Uint8Array,
    { timeoutMs = DEFAULT_TIMEOUT_MS, once }: { timeoutMs?: number; once?: Once } = {},
  ): Promise<Result> {
    const request = { type: "execute", command, timeMs: this.nowMs, once } as const;
    const response = await this.ask(request, timeoutMs);
    if (response.type === "executed") return response.result;
    throw failure(response);
  }

  /** Resolves when {@link machine} can be read at `level`. */
  async read(level: ReadLevel, timeoutMs: number = DEFAULT_TIMEOUT_MS): Promise<void> {
    const response = await this.ask({ type: "read", level }, timeoutMs);
    if (response.type !== "readable") throw failure(response);
  }

  /**
   * Opens a client session, which deduplicates commands. The client can retry a command after an unknown outcome, on
   * any node, and the command is still executed only once.
   */
  async openSession(timeoutMs: number = DEFAULT_TIMEOUT_MS): Promise<ClientSession<Result>> {
    const response = await this.ask({ type: "open", timeMs: this.nowMs }, timeoutMs);
    if (response.type !== "opened") throw failure(response);
    return new ClientSession(this, response.session);
  }

  /** Transfers leadership to `to`, by default to the best suited member. Resolves to the new leader. */
  async transfer(to?: NodeId, timeoutMs: number = DEFAULT_TIMEOUT_MS): Promise<NodeId> {
    const response = await this.ask({ type: "transfer", to: to && diskIdIn(this.disks, to) }, timeoutMs);
    if (response.type === "transferred") return nameOf(response.leader);
    throw failure(response);
  }

  /**
   * Changes the members: applies all of `changes` or none. Any node forwards the request to the leader. Resolves when
   * the new configuration is committed. Only one change runs at a time.
   *
   * A new voter is added with `as: "voter"`: it starts as a learner and becomes a voter once it has caught up, which
   * {@link members} and the `configuration` output show. Its address, `HOST:PORT`, is that of its peer port.
   *
   * @throws HostError `changeRefused` with the reason, `rejected`, or `timeout` (unknown outcome).
   */
  async reconfigure(
    changes: readonly MembershipChange[],
    {
      timeoutMs = DEFAULT_TIMEOUT_MS,
      basedOn,
    }: { readonly timeoutMs?: number; readonly basedOn?: Index | undefined } = {},
  ): Promise<readonly Member[]> {
    const ofDisks = changes.map((change) => withDiskIds(this.disks, change));
    const response = await this.ask({ type: "reconfigure", changes: ofDisks, basedOn }, timeoutMs);
    if (response.type !== "reconfigured") throw failure(response);
    return membersOf(namedConfiguration(response.configuration));
  }

  /**
   * Asks these members whether they can serve clients, until `needed` of them can. If some are down, that takes up to
   * three seconds, or at least two election timeouts.
   * @throws HostError `rejected` or `timeout`.
   */
  async checkReadiness(
    names: readonly NodeId[],
    needed: number,
    timeoutMs: number = DEFAULT_TIMEOUT_MS,
  ): Promise<Readiness> {
    const disks = names.map((name) => diskIdIn(this.disks, name));
    const response = await this.ask({ type: "readinessCheck", members: disks, needed }, timeoutMs);
    if (response.type === "readiness") return withNames(response);
    throw failure(response);
  }

  /**
   * Replaces a member's lost disk with a new one in the group's membership, and resolves when the change is committed.
   * Only the node should call this.
   * @throws HostError, as in {@link reconfigure}.
   */
  async replaceDisk(diskId: NodeId): Promise<void> {
    await this.reconfigure(replacementIn(this.disks, diskId));
  }

  /**
   * Switches the group to another consensus protocol without downtime: the current log is sealed, and a log of the
   * other protocol continues it. Any node forwards the request to the leader. Resolves to the new generation once this
   * node has reached it; the others do so later.
   *
   * @throws HostError `changeRefused` with the reason, `rejected`, or `timeout` (unknown outcome).
   */
  async move(to: EngineName, timeoutMs: number = DEFAULT_TIMEOUT_MS): Promise<Generation> {
    const { number: from } = this.generation;
    const deadlineMs = performance.now() + timeoutMs;
    const response = await this.ask({ type: "seal", data: writeMove({ from, to }) }, timeoutMs);
    // The switch may have succeeded even if the outcome is reported as unknown. When the leader moves to the new
    // protocol, a follower that is still on the old one only sees that its leader is gone.
    const unknown = response.type === "rejected" && !response.definite;
    if (response.type !== "sealed" && !unknown) throw failure(response);
    const arrived = await this.waitForNextGeneration(from, deadlineMs - performance.now());
    if (arrived && this.generation.engine === to) return this.generation;
    throw unknown ? failure(response) : new HostError({ code: "timeout", afterMs: timeoutMs });
  }

  /**
   * Waits until the group's generation on this node exceeds `generation`, which means that it has switched consensus
   * protocols. Resolves to false if that takes longer than `withinMs`.
   */
  private waitForNextGeneration(generation: number, withinMs: number): Promise<boolean> {
    const left = (): boolean => this.generation.number > generation;
    if (left()) return Promise.resolve(true);
    return new Promise((resolve) => {
      const end = (): void => {
        clearTimeout(timer);
        stop();
        resolve(left());
      };
      const timer = setTimeout(end, withinMs);
      // The group notifies its listeners whenever a new consensus protocol takes over, so checking in a listener is
      // enough.
      const stop = this.listen(() => {
        if (left()) end();
      });
    });
  }

  /** The members that this node knows. */
  get members(): readonly Member[] {
    return membersOf(this.log.configuration);
  }

  /** The leader's view of how far each other member has replicated. Empty unless this node is the leader. */
  get peers(): readonly PeerStatus[] {
    return this.log.peers;
  }

  /** Reports to the log that this node's disk or event loop has become slow, or has recovered. */
  reportHealth(slow: boolean): void {
    this.driver.request({ type: "health", slow }, () => {});
  }

  /**
   * Tells the consensus protocol that data from `peer` is still arriving over a slow link, so that a leader keeps
   * waiting for that peer.
   */
  reportArriving(peer: NodeId): void {
    this.driver.request({ type: "arriving", at: diskIdIn(this.disks, peer) }, () => {});
  }

  /**
   * Tells a leader that `peer` waits for the next command. That member then learns of the commit as early as if it
   * had submitted the command itself.
   */
  reportWaiting(peer: NodeId): void {
    this.driver.request({ type: "waiting", at: diskIdIn(this.disks, peer) }, () => {});
  }

  /** Tells the other members that this thread has begun long work, so that its silence causes no election. */
  reportBusy(): void {
    this.driver.request({ type: "busy" }, () => {});
  }

  /**
   * Writes a checkpoint now, instead of waiting until the log has grown enough. If a snapshot is being received, the
   * checkpoint waits until the snapshot is installed.
   * @throws HostError `checkpointRefused` if too many requests are already waiting, or `timeout`.
   */
  async checkpoint(timeoutMs: number = DEFAULT_TIMEOUT_MS): Promise<Index> {
    const response = await this.ask({ type: "checkpoint" }, timeoutMs);
    if (response.type === "checkpointed") return response.index;
    throw failure(response);
  }

  /** Whether the latest checkpoint is complete on the disk. {@link checkpoint} resolves when its writing begins. */
  get isCheckpointStored(): boolean {
    return this.replica.compaction.checkpoints.lastState?.isStored === true;
  }

  /** Bytes of the entries that were applied since the latest checkpoint, and of those that wait to be applied. */
  get logSizes(): { readonly appliedBytes: number; readonly queuedBytes: number } {
    const { compaction, execution } = this.replica;
    return { appliedBytes: compaction.checkpoints.loggedBytes, queuedBytes: execution.queuedBytes };
  }

  /** Whether this is a new disk whose machine must not be used until a snapshot has arrived. */
  get hasNoState(): boolean {
    return this.replica.hasNoState;
  }

  /** Whether the machine's work outside the replica has made no progress for several seconds. */
  get isMachineStalled(): boolean {
    return this.replica.isMachineStalled;
  }

  /**
   * Returns the commands in this node's log that {@link machine} has not got, whether they are committed or not. The
   * last survivor of a cluster needs them, because it may not have heard that they were acknowledged.
   */
  unconfirmedCommands(): readonly VersionedCommand[] {
    const { log, execution, applied } = this.replica;
    return log.knownIndex > applied ? execution.commandsIn(log.entries(applied + 1, log.knownIndex)) : [];
  }

  /**
   * Shrinks this node's value file by giving the space of deleted values back to the file system. The group keeps
   * serving, but the disk needs room for a copy of the file.
   * @throws HostError, as in {@link checkpoint}; StorageError if the copy fails, in which case nothing has changed.
   */
  defragment(timeoutMs: number = 600_000): Promise<void> {
    return defragment(this.machine, (ms) => this.checkpoint(ms), timeoutMs);
  }

  /**
   * Reads some of the large values from disk to check them, as part of the background scrub. Damaged ones are then
   * fetched from other members.
   */
  verifyValues(step: ScrubStep): Promise<Verified> {
    return verifyValues(this.machine.values, step);
  }

  /**
   * Reads one part of the file of values, to find blocks that the device cannot read. It erases them unless this is the
   * only member, because the error may be transient, and that member has no other copy.
   */
  async scanValues({ offset }: { readonly offset: number }): Promise<Scanned> {
    return (await this.machine.values?.file?.scan?.(offset, this.members.length > 1)) ?? { bytes: 0 };
  }

  /**
   * Discards the group's state on this node, and resolves when that decision is recorded. The group then has a {@link
   * fault}, even across a restart, until a snapshot from another member has replaced the state.
   * @throws HostError `configuration` if no other member has a usable state, or `timeout`.
   */
  async refresh(reason: string, timeoutMs: number = DEFAULT_TIMEOUT_MS): Promise<void> {
    const response = await this.ask({ type: "refresh", reason }, timeoutMs);
    if (response.type === "noted") return;
    if (response.type !== "rejected" || response.reason !== "stale") throw failure(response);
    const lack = `no other connected member has a usable state of ${this.name}`;
    throw new HostError({ code: "configuration", reason: lack });
  }

  /**
   * Opens a snapshot of this node's current state, from which a new cluster can start.
   * @throws HostError `rejected` if the state is known to be wrong.
   */
  openState(): OpenGroupState {
    const reason = this.replica.fault;
    if (reason !== "") throw new HostError({ code: "rejected", reason, definite: true });
    return groupState(this.id, this.name, this.replica, this.generation);
  }

  status(): GroupStatus {
    const { log } = this;
    const { applied, execution, machine, receiver } = this.replica;
    const { role, term, leader, commitIndex, lastIndex, configuration } = log;
    const { voters, learners } = configuration;
    const { name } = this;
    const { engine, number: generation } = this.generation;
    return {
      name,
      engine,
      generation,
      role: this.isStopped ? "follower" : role,
      term,
      leader: this.isStopped ? undefined : leader,
      commitIndex,
      appliedIndex: applied,
      lastIndex,
      voters,
      learners,
      version: execution.settings.version,
      supportedVersion: execution.supported,
      fault: this.fault,
      hasCaughtUp: this.hasCaughtUp,
      isStalled: this.replica.isLeaderStalled,
      values: machine.values?.sizes(),
      damage: machine.values && damageOf(machine.values, this.replica.repair),
      receivedBytes: receiver.receivedBytes || undefined,
    };
  }

  /**
   * Calls `listener` for role changes, applied entries and restored snapshots. Returns a function that removes the
   * listener.
   */
  listen(listener: (output: ReplicaOutput) => void): () => void {
    this.listeners.add(listener);
    return () => this.listeners.delete(listener);
  }

  /**
   * Passes one of the replica's outputs to the listeners, with member names in place of disk ids. Only the node should
   * call this.
   */
  emit(ofDisks: ReplicaOutput): void {
    const output = namedOutput(ofDisks);
    for (const listener of this.listeners) {
      try {
        listener(output);
      } catch (error) {
        this.onError(error);
      }
    }
  }

  private ask(
    request: ReplicaVocabulary<VirtualLogVocabulary, Result>["Request"],
    timeoutMs: number,
  ): Promise<ReplicaResponse<Result>> {
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => {
        reject(new HostError({ code: "timeout", afterMs: timeoutMs }));
      }, timeoutMs);
      this.driver.request(request, (response) => {
        clearTimeout(timer);
        resolve(response);
      });
    });
  }
}

/** A client session. Its commands are numbered and run one at a time. */
export class ClientSession<Result> {
  readonly id: string;
  private readonly group: Group<Result>;
  private sequence = 0;
  private busy = false;

  constructor(group: Group<Result>, id: string) {
    this.group = group;
    this.id = id;
  }

  /**
   * Executes the session's next command. After a `timeout`, call this again with the same command, and it will still be
   * executed only once.
   * @throws HostError, as in {@link Group.execute}.
   */
  async execute(command: Uint8Array, timeoutMs: number = DEFAULT_TIMEOUT_MS): Promise<Result> {
    if (this.busy) {
      const reason = "a session executes one command at a time; await the previous one";
      throw new HostError({ code: "configuration", reason });
    }
    this.busy = true;
    try {
      const once = { session: this.id, sequence: this.sequence + 1 };
      const result = await this.group.execute(command, { timeoutMs, once });
      this.sequence++;
      return result;
    } finally {
      this.busy = false;
    }
  }
}

function namedOutput(output: ReplicaOutput): ReplicaOutput {
  if (output.type === "role") return withNames(output);
  if (output.type !== "configuration") return output;
  return { ...output, configuration: namedConfiguration(output.configuration) };
}

function membersOf(configuration: Configuration): readonly Member[] {
  const { voters, learners, promotable } = configuration;
  return allMembers(configuration).map((node) => {
    const { address, priority } = traitsOf(configuration, node);
    const learner = promotable.includes(node) ? "promotable" : "learner";
    const other = learners.includes(node) ? learner : "leaving";
    return { node, part: voters.includes(node) ? "voter" : other, address, priority };
  });
}

function failure(response: ReplicaResponse<unknown>): HostError {
  if (response.type === "sessionLost") return new HostError({ code: "sessionLost" });
  if (response.type === "valueLost") {
    return new HostError({ code: "rejected", reason: response.reason, definite: true });
  }
  if (response.type === "changeRefused") {
    const { problem, node } = response;
    return new HostError({ code: "changeRefused", problem, node: node && nameOf(node) });
  }
  if (response.type === "checkpointRefused") {
    return new HostError({ code: "checkpointRefused", waiting: response.waiting });
  }
  if (response.type === "rejected") {
    const { reason, definite } = response;
    if (reason === "overloaded") return new HostError({ code: "overloaded" });
    return new HostError({ code: "rejected", reason, definite });
  }
  return new HostError({ code: "rejected", reason: response.type, definite: false });
}
