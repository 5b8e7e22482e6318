/**
 * Runs processes and replicated groups on any transport and any log, in Node.js or in a browser.
 *
 * It uses the same driver and groups as `Node`. The difference is what surrounds them: a `Node` owns TCP connections
 * and a data directory, with metrics and repairs, whereas this class knows only a {@link Transport} and a {@link
 * MemberLog}.
 */

import { members, traitsOf } from "@quorate/consensus";
import {
  NO_ORIGIN,
  type ClusterIdentity,
  type Contact,
  type Origin,
  persistentStateCodec,
  type AdmissionStatus,
} from "@quorate/consensus/admission";
import { MalformedInput, type NodeId, type Vocabulary } from "@quorate/kernel";
import type { Log } from "@quorate/net/log";
import { PeerWarnings } from "@quorate/net/peer-warnings";
import { soon, Turn } from "@quorate/net/turn";

import type { Driver, SharedLog } from "../core/driver.ts";
import { HostError } from "../core/errors.ts";
import { FoundingGroup, type LoadInitialState } from "../core/group/founding-group.ts";
import type { Group } from "../core/group/group.ts";
import { type GroupOptions, hostGroup } from "../core/group/hosted-group.ts";
import { type Hosted, HostedProcess, type ProcessOptions } from "../core/hosted-process.ts";
import { decodeRecord } from "../core/group/records.ts";
import { ADMISSION, errorOf, HostedAdmission, newRun, NON_MEMBER } from "../core/hosted-admission.ts";
import { isJoining } from "../core/membership.ts";
import type { MemberLog, OpenLog } from "./member-log.ts";
import type { Transport } from "./options.ts";
import { PeerSessions } from "./sessions.ts";

export interface PortableNodeOptions {
  readonly name: NodeId;
  /**
   * The members and their addresses. They found a cluster when all of them are present and empty. From then on, the
   * members in a group's log take precedence.
   */
  readonly members: ReadonlyMap<NodeId, string>;
  /** The cluster's name. Members with different ones have nothing to do with each other. */
  readonly cluster: string;
  readonly transport: Transport;
  readonly openLog: OpenLog;
  /**
   * False if the processes stay correct when they lose their records, so that a member may come back with an empty log.
   */
  readonly isPersistent: boolean;
  /** False if this member may join a cluster, but must not help to found one. Default true. */
  readonly mayFound?: boolean;
  readonly logger: Log;
  /** Called if the node stops because of an error after it has started. */
  readonly onFatal: (error: unknown) => void;
}

/**
 * How long `start` waits for a first answer from a peer. The wait lets `start` itself throw if the peers reject this
 * node. Otherwise the node would seem to start, and fail a moment later.
 */
const ANSWER_MS = 500;
/**
 * After this many records of the admission process, the node replaces them by the last one. Otherwise they would pile
 * up if no other process ever wrote a checkpoint.
 */
const CHECKPOINT_RECORDS = 1000;

export class PortableNode {
  readonly name: NodeId;

  private readonly options: PortableNodeOptions;
  private readonly turn = new Turn();
  private readonly hosted = new Map<number, Hosted>();
  private readonly groups: Group<unknown>[] = [];
  private readonly run = newRun();
  private readonly sessions: PeerSessions;
  private readonly warnings: PeerWarnings;
  private admission: HostedAdmission | undefined;
  /**
   * The admission process's latest record. It is in the same log as the votes, so if they are lost or rolled back, it
   * is too, and the other members notice.
   */
  private admissionRecord: Uint8Array | undefined;
  private pageRecords = 0;
  /** The addresses that the transport was last given, as JSON. */
  private addresses = "";
  /** The groups that wait until the admission process lets them start, by id. */
  private readonly deferred = new Map<number, Hosted>();
  private log: MemberLog | undefined;
  private isTransportOpen = false;
  private isClusterReplaced = false;
  /**
   * Log position of the last record that a protocol process has appended. `durable`, below, is the position of the last
   * such record that has reached the disk.
   */
  private appended = 0;
  private durable = 0;
  /** The group that may begin with a state from the application, if there is one. */
  private founding: FoundingGroup | undefined;
  private state: "new" | "starting" | "running" | "stopped" = "new";
  private starting: Promise<void> | undefined;
  private stopping: Promise<void> | undefined;
  /** Ends whatever {@link start} is currently waiting for. Undefined once the start has finished. */
  private wake: (() => void) | undefined;
  private failure: unknown = new HostError({ code: "stopped" });
  /** Keeps the program alive while the node runs, whatever its transport does. */
  private keepAlive: NodeJS.Timeout | undefined;
  /** Forwards to the log. Processes get this wrapper because they are created before the log is open. */
  private readonly sharedLog: SharedLog = {
    append: (...record) => (this.appended = this.log!.append(...record)),
    flush: () => this.log!.flush(),
    checkpoint: (group, records) => {
      this.checkpointAdmission();
      this.log!.checkpoint(group, records);
    },
  };

  constructor(options: PortableNodeOptions) {
    const { name, logger } = options;
    this.name = name;
    this.options = options;
    this.warnings = new PeerWarnings((peer, text) => logger.warn({ peer }, text));
    this.sessions = new PeerSessions({
      run: this.run,
      send: (to, frame) => this.send(to, frame),
      onMessage: (from, id, reader) => {
        (id === ADMISSION ? this.admission?.hosted : this.hosted.get(id))?.accept(from, reader);
      },
    });
  }

  /** What the admission process has last decided. It is undefined before the start. */
  private get admissionStatus(): AdmissionStatus | undefined {
    return this.admission?.status;
  }

  get clusterIdentity(): ClusterIdentity | undefined {
    return this.admissionStatus?.cluster;
  }

  /** Returns the reason why the admission process does not let a group run on this node, or "" if it does. */
  admissionFaultOf(group: number): string {
    return this.admission?.faultOf(group) ?? "";
  }

  /**
   * Hosts a replicated state machine. Call it before {@link start}.
   * @param loadInitialState - Supplies the state with which an empty disk founds a cluster. Only a node's sole group
   *   may have one.
   * @throws HostError if the id is in use.
   */
  replicate<Result>(options: GroupOptions<Result>, loadInitialState?: LoadInitialState): Group<Result> {
    const { group, hosted } = hostGroup(options, {
      self: this.name,
      log: this.sharedLog,
      transport: this.sessions,
      turn: this.turn,
      clock: { now: () => performance.now(), wallMs: () => Date.now() },
      metrics: { noted: () => {} },
      logger: { child: () => this.options.logger },
      onEvent: () => {},
      // This runs inside a step of the group, which a failing transport must not interrupt.
      onMembers: () => soon(() => this.onMembers()),
      onFatal: (error) => this.fail(error),
    });
    const founding =
      loadInitialState &&
      new FoundingGroup(options.id, hosted, loadInitialState, {
        log: this.sharedLog,
        clusterIdentity: () => this.clusterIdentity,
        onFatal: (error) => this.fail(error),
      });
    this.founding ??= founding;
    this.add(options.id, founding ?? hosted);
    this.groups.push(group);
    this.deferred.set(options.id, founding ?? hosted);
    return group;
  }

  /** Hosts any other process. Call it before {@link start}. @throws HostError if the id is in use. */
  host<V extends Vocabulary>(options: ProcessOptions<V>): Driver<V> {
    const { name: self, sharedLog: log, sessions: transport, turn } = this;
    const onFatal = (error: unknown): void => this.fail(error);
    const hosted = new HostedProcess<V>({ ...options, self, log, transport, turn, onFatal });
    this.add(options.group, hosted);
    return hosted.driver;
  }

  /**
   * Recovers and starts the processes. It does not wait for a quorum.
   *
   * @throws HostError if the storage is damaged or belongs to another member, or if a member refuses this one at once.
   */
  async start(): Promise<void> {
    this.starting = this.open();
    try {
      await this.starting;
    } catch (error) {
      await this.stop({ graceMs: 0 });
      throw error;
    }
  }

  /** Transfers leadership, then stops. It loses no acknowledged command, and may be called twice. */
  stop({ graceMs = 1000 }: { graceMs?: number } = {}): Promise<void> {
    this.stopping ??= this.close(graceMs);
    return this.stopping;
  }

  /** Whether this node and the peer have admitted each other, so that their processes exchange messages. */
  isConnectedTo(peer: NodeId): boolean {
    return this.sessions.isConnectedTo(peer);
  }

  private add(id: number, hosted: Hosted): void {
    if (this.state !== "new" || id === ADMISSION || this.hosted.has(id)) {
      const reason = `process ${id} cannot be added: each needs its own id above 0, and is added before the start`;
      throw new HostError({ code: "configuration", reason });
    }
    this.hosted.set(id, hosted);
  }

  private async open(): Promise<void> {
    if (this.state !== "new") throw this.failure;
    this.state = "starting";
    this.wake = () => {};
    const log = await this.options.openLog({
      onRecord: (id, record) => this.recover(id, record),
      onDurable: (position) => this.onDurable(position),
      onFailure: (error) => this.fail(error),
    });
    this.log = log;
    const origin = (await this.founding?.prepare()) ?? NO_ORIGIN;
    this.checkNotStopped();
    this.isTransportOpen = true;
    await this.options.transport.open({
      name: this.name,
      // Deliver in a microtask. A transport may call `receive` from within `send`, in the middle of a step, and steps
      // must not nest (K1).
      receive: (from, message) => queueMicrotask(() => this.receive(from, message)),
    });
    this.checkNotStopped();
    this.state = "running";
    this.keepAlive = setInterval(() => {}, 60_000);
    await this.until(() => this.startAdmission(log, origin));
    for (const [id, each] of this.hosted) if (!this.groups.some((group) => group.id === id)) each.start();
    let timer: NodeJS.Timeout | undefined;
    const delayMs = this.admissionStatus!.peers.length > 0 ? ANSWER_MS : 0;
    await this.until((wake) => (timer = setTimeout(wake, delayMs))).finally(() => clearTimeout(timer));
    this.wake = undefined;
  }

  private startAdmission(log: MemberLog, origin: Origin): void {
    const { name: self, run, turn, warnings } = this;
    const { members: configured, cluster: clusterToken, isPersistent, mayFound = true, logger } = this.options;
    const founders = isPersistent ? [...configured.keys()].toSorted() : [];
    this.durable = this.appended = log.durablePosition;
    for (const [id, each] of this.hosted) if (this.deferred.has(id)) each.defer();
    this.admission = new HostedAdmission({
      self,
      config: {
        run,
        clusterToken,
        contacts: contactsOf(configured),
        address: configured.get(self),
        founders: mayFound ? founders : [],
        founding: isPersistent ? "all" : "none",
        foundsAlone: founders.length === 1,
        // Only a replicated group can take in a new storage. Any other process would go on without its records.
        mayRejoin: this.groups.length > 0,
        origin,
        resumesUnasked: false,
        storedGroups: [],
        isDamaged: false,
        position: log.durablePosition,
      },
      log: { append: (_id, record) => this.appendAdmission(record), flush: () => log.flush(), checkpoint: () => {} },
      transport: this.sessions,
      turn,
      groups: () => this.groups,
      contacts: () => contactsOf(this.members),
      position: () => this.durable,
      logger,
      warnings,
      onStatus: (admissionStatus) => this.onStatus(admissionStatus),
      onFatal: (error) => this.fail(error),
    });
    if (this.admissionRecord !== undefined) this.admission.hosted.recover(this.admissionRecord);
    this.admission.start();
  }

  /**
   * Suspends the start until `wake` is called.
   * @throws The error that stopped the node in the meantime, if any.
   */
  private async until(begin: (wake: () => void) => void): Promise<void> {
    this.checkNotStopped();
    await new Promise<void>((resolve) => begin((this.wake = resolve)));
    this.checkNotStopped();
  }

  private checkNotStopped(): void {
    if (this.state === "stopped") throw this.failure;
  }

  /** Makes the admission process's decisions true. */
  private onStatus({ stopReason, peers, groups, diskId }: AdmissionStatus): void {
    if (stopReason?.type === "clusterReplaced") this.stopForSuccessor();
    else if (stopReason !== undefined) {
      const startAnew =
        this.groups.length > 0
          ? `Start ${this.name} on a new, empty storage, and it rejoins with the state of the others`
          : `Start ${this.name} with its latest storage, or start a new cluster`;
      return this.fail(errorOf(stopReason, this.name, startAnew));
    }
    const isFirst = this.addresses === "";
    this.connect();
    this.sessions.update(peers);
    for (const admitted of groups) {
      const hosted = this.deferred.get(admitted.group);
      if (this.deferred.delete(admitted.group)) hosted!.start(diskId, admitted);
    }
    if (isFirst || peers.some(({ isOpen }) => isOpen)) this.wake?.();
  }

  /**
   * Stops the processes that take part in the cluster. The node stays open, and groups that have not started yet replay
   * their logs, so that the application can take a survivor's backup after a restart.
   */
  private stopForSuccessor(): void {
    if (this.isClusterReplaced) return;
    this.isClusterReplaced = true;
    for (const [id, each] of this.hosted) {
      if (this.deferred.delete(id)) each.start(NON_MEMBER);
      else each.stop();
    }
  }

  private appendAdmission(record: Uint8Array): number {
    this.admissionRecord = new Uint8Array(record);
    const position = this.log!.append(ADMISSION, this.admissionRecord);
    if (++this.pageRecords >= CHECKPOINT_RECORDS) this.checkpointAdmission();
    return position;
  }

  /**
   * Replaces the admission process's earlier records with its last one, so that the old part of the log can be deleted.
   */
  private checkpointAdmission(): void {
    this.pageRecords = 0;
    if (this.admissionRecord !== undefined) this.log!.checkpoint(ADMISSION, [this.admissionRecord]);
  }

  /** @throws HostError if the storage belongs to another member. */
  private recoverAdmission(record: Uint8Array): void {
    const { name, cluster } = this.options;
    const state = decodeRecord(persistentStateCodec, record, name);
    this.admissionRecord = new Uint8Array(record);
    if (state.name === name && state.clusterToken === cluster) return;
    const reason = `this storage belongs to ${state.name} of the cluster ${state.clusterToken}, not to ${name} of ${cluster}. Give each member a storage of its own, and keep \`cluster\` as it was at the first start`;
    throw new HostError({ code: "unusableData", reason });
  }

  private recover(id: number, record: Uint8Array): void {
    if (id === ADMISSION) return this.recoverAdmission(record);
    const hosted = this.hosted.get(id);
    if (hosted !== undefined) return hosted.recover(record);
    const reason = "this storage holds the data of another kind of process. Give each member a storage of its own";
    throw new HostError({ code: "unusableData", reason });
  }

  private onDurable(position: number): void {
    this.durable = Math.min(position, this.appended);
    this.admission?.hosted.onDurable(position);
    for (const each of this.hosted.values()) each.onDurable(position);
  }

  /**
   * Sends a frame, and only logs any error. The protocols cope with a lost message (K3), whereas a thrown error would
   * stop the sending process or the application.
   */
  private send(to: NodeId, frame: Uint8Array): void {
    if (this.state !== "running") return;
    try {
      // `send` is declared to return nothing, but a user's method may still be `async` and reject.
      const result: unknown = this.options.transport.send(to, frame);
      if (result instanceof Promise) result.catch((error: unknown) => this.onSendError(to, error));
    } catch (error) {
      this.onSendError(to, error);
    }
  }

  private onSendError(to: NodeId, error: unknown): void {
    this.warnings.warn(to, `the transport cannot send: ${String(error)}`);
  }

  private receive(from: NodeId, message: Uint8Array): void {
    if (this.state !== "running" || from === this.name) return;
    try {
      this.sessions.receive(from, message);
    } catch (error) {
      if (!(error instanceof MalformedInput)) return this.fail(error);
      this.warnings.warn(from, `dropped a malformed message: ${error.message}`);
    }
  }

  /**
   * The members in this node's log, or in its options if the log has none. If the two have different addresses for a
   * member, either may be out of date. The options win, unless the member itself gives the address that is in the log.
   */
  private get members(): ReadonlyMap<NodeId, string> {
    const configured = this.options.members;
    if (isJoining(this.groups)) return configured;
    return new Map(
      this.groups.flatMap(({ log: { configuration } }) =>
        members(configuration).map((member) => {
          const { address: logged } = traitsOf(configuration, member);
          const { address: given = "" } = this.admissionStatus?.peers.find(({ name }) => name === member) ?? {};
          return [member, (given === logged && logged) || configured.get(member) || logged || given] as const;
        }),
      ),
    );
  }

  /** Tells the transport whom the admission process wants to reach, and where. */
  private connect(): void {
    if (this.state !== "running" || this.admissionStatus === undefined) return;
    const { name: self, members: known, options } = this;
    const addresses = new Map([[self, options.members.get(self)!]]);
    for (const { name, address } of this.admissionStatus.peers)
      addresses.set(name, known.get(name) || options.members.get(name) || address);
    if (JSON.stringify([...addresses]) === this.addresses) return;
    this.addresses = JSON.stringify([...addresses]);
    try {
      this.setMembers(addresses);
    } catch (error) {
      this.fail(error);
    }
  }

  /**
   * Passes on all addresses that the transport accepts. One that comes from the log, or from an unknown node, costs
   * only the connection to that node, because no restart could correct it.
   * @throws The transport's error for an address in this member's own options.
   */
  private setMembers(all: ReadonlyMap<NodeId, string>): void {
    const { transport, members: configured } = this.options;
    try {
      return transport.setMembers?.(all);
    } catch {
      // The error does not say which address is at fault, so the doubtful ones are tried one by one.
    }
    let usable = new Map([...all].filter(([name, address]) => configured.get(name) === address));
    for (const [name, address] of all) {
      if (usable.has(name)) continue;
      const more = new Map(usable).set(name, address);
      try {
        transport.setMembers?.(more);
        usable = more;
      } catch (error) {
        this.warnings.warn(
          name,
          `${name} cannot be reached, because the transport rejects its address: ${String(error)}`,
        );
      }
    }
    transport.setMembers?.(usable);
  }

  private onMembers(): void {
    if (this.state === "running") this.admission?.poll();
    this.connect();
  }

  private fail(error: unknown): void {
    if (this.state === "stopped") return;
    this.failure = error;
    this.halt();
    // If `start` is still running, it throws the error instead.
    if (this.wake === undefined) this.options.onFatal(error);
  }

  private halt(): void {
    this.state = "stopped";
    clearInterval(this.keepAlive);
    this.admission?.stop();
    for (const each of this.hosted.values()) each.stop();
    this.wake?.();
  }

  private async close(graceMs: number): Promise<void> {
    if (this.state === "running" && this.admissionStatus?.peers.length) {
      const leading = this.groups.filter((group) => group.isLeader);
      // If no successor takes over in time, the others elect a leader.
      await Promise.allSettled(leading.map((group) => group.transfer(undefined, graceMs)));
    }
    this.halt();
    await this.starting?.catch(() => {});
    const closed = await Promise.allSettled([
      (async () => this.isTransportOpen && this.options.transport.close())(),
      this.log?.close(),
    ]);
    for (const result of closed) {
      if (result.status === "rejected") this.options.logger.error({ err: result.reason as unknown }, "cannot close");
    }
  }
}

function contactsOf(addresses: ReadonlyMap<NodeId, string>): readonly Contact[] {
  return Array.from(addresses, ([name, address]) => ({ name, address }));
}
