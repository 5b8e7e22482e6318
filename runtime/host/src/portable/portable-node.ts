/**
 * Runs processes and replicated groups on any transport and any log, in Node.js or in a browser.
 *
 * It uses the same driver and groups as `Node`. The difference is what surrounds them: a `Node` owns TCP connections
 * and a data directory, with metrics and repairs, whereas this class knows only a {@link Transport} and a {@link
 * MemberLog}.
 */

import { members, traitsOf } from "@quorate/consensus";
import { MalformedInput, type NodeId, type Vocabulary } from "@quorate/kernel";
import type { Log } from "@quorate/net/log";
import { PeerWarnings } from "@quorate/net/peer-warnings";
import { soon, Turn, unref } from "@quorate/net/turn";

import type { Driver, SharedLog } from "../core/driver.ts";
import { HostError } from "../core/errors.ts";
import type { Group } from "../core/group/group.ts";
import { type GroupOptions, hostGroup } from "../core/group/hosted-group.ts";
import { type Hosted, HostedProcess, type ProcessOptions } from "../core/hosted-process.ts";
import { isReplaced, nameOf, replacementIn } from "../core/disk-ids.ts";
import { departureOf, isJoining, otherVoters } from "../core/membership.ts";
import { Refusals } from "../core/refusals.ts";
import { BOOK, MemberBook } from "./member-book.ts";
import type { MemberLog, OpenLog } from "./member-log.ts";
import type { Transport } from "./options.ts";
import { type Refusal, Sessions, TICK_MS } from "./sessions.ts";

export interface PortableNodeOptions {
  readonly name: NodeId;
  /** The members and their addresses. The members in the log of a group take precedence. */
  readonly members: ReadonlyMap<NodeId, string>;
  readonly founders: readonly NodeId[];
  /** Distinguishes clusters with the same founders. */
  readonly cluster: string;
  readonly transport: Transport;
  readonly openLog: OpenLog;
  /** False if the processes stay correct when they lose their records, so that a member may come back with an empty log. */
  readonly isPersistent: boolean;
  /** Whether the log is lost when the program exits. */
  readonly isVolatile: boolean;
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
 * A new member needs its peers to confirm its empty storage. After waiting this long, it logs which peers have not
 * answered.
 */
const PATIENCE_MS = 5000;
/**
 * How long a removed member stays connected, so that it can learn that its removal was committed and hand over any
 * leadership.
 */
const REMOVAL_MS = 1000;

export class PortableNode {
  readonly name: NodeId;

  private readonly options: PortableNodeOptions;
  private readonly turn = new Turn();
  private readonly hosted = new Map<number, Hosted>();
  private readonly groups: Group<unknown>[] = [];
  private readonly book: MemberBook;
  private readonly sessions: Sessions;
  private readonly refusals = new Refusals();
  private readonly warnings: PeerWarnings;
  /** Members that others have reported, and that this node's log may not contain yet. */
  private readonly reported = new Map<NodeId, string>();
  /** The members that the transport knows, this node included. */
  private reachable: ReadonlyMap<NodeId, string> = new Map();
  /** Groups that wait until the id of this node's storage is known. */
  private readonly deferred = new Set<Hosted>();
  /** Groups in which this node, as the leader, is in the middle of replacing a member's storage. */
  private readonly replacing = new Set<Group<unknown>>();
  private log: MemberLog | undefined;
  private isTransportOpen = false;
  /**
   * Log position of the last record that a protocol process has appended. `durable`, below, is the position of the last
   * such record that has reached the disk.
   */
  private appended = 0;
  private durable = 0;
  private state: "new" | "starting" | "running" | "stopped" = "new";
  private starting: Promise<void> | undefined;
  private stopping: Promise<void> | undefined;
  /** Ends whatever {@link start} is currently waiting for. Undefined once the start has finished. */
  private wake: (() => void) | undefined;
  private failure: unknown = new HostError({ code: "stopped" });
  private ticker: NodeJS.Timeout | undefined;
  private removal: NodeJS.Timeout | undefined;
  /** Forwards to the log. Processes get this wrapper because they are created before the log is open. */
  private readonly sharedLog: SharedLog = {
    append: (group, record) => (this.appended = this.log!.append(group, record)),
    flush: () => this.log!.flush(),
    checkpoint: (group, records) => {
      this.book.checkpoint();
      this.log!.checkpoint(group, records);
    },
  };

  constructor(options: PortableNodeOptions) {
    const { name, founders, logger } = options;
    this.name = name;
    this.options = options;
    this.book = new MemberBook(name, `${options.cluster} (founded by ${founders.join(", ")})`);
    this.warnings = new PeerWarnings((peer, text) => logger.warn({ peer }, text));
    this.sessions = new Sessions({
      book: this.book,
      founders,
      isPersistent: options.isPersistent,
      isVolatile: options.isVolatile,
      voters: () => this.groups.flatMap(({ log }) => (log.lastIndex > 0 ? log.configuration.voters : [])),
      isReplaced: (diskId) => isReplaced(diskId, this.groups),
      onEstablished: () => this.startGroups(),
      send: (to, frame) => this.send(to, frame),
      durablePosition: () => this.durable,
      members: () => (this.isJoining ? new Map() : this.members),
      refusalOf: (peer) => this.refusalOf(peer),
      onMembers: (from, reported) => this.onReported(from, reported),
      onAdmitted: (peer) => {
        this.refusals.accept(peer);
        if (this.sessions.isEstablished) this.wake?.();
      },
      onRefused: (peer, refusal) => this.onRefused(peer, refusal),
      onMessage: (from, group, reader) => this.hosted.get(group)?.accept(from, reader),
    });
  }

  /** Hosts a replicated state machine. Call it before {@link start}. @throws HostError if the id is in use. */
  replicate<Result>(options: GroupOptions<Result>): Group<Result> {
    const { group, hosted } = hostGroup(options, {
      self: this.name,
      founders: this.options.founders,
      log: this.sharedLog,
      transport: this.sessions,
      turn: this.turn,
      clock: { now: () => performance.now(), wallMs: () => Date.now() },
      metrics: { noted: () => {} },
      logger: { child: () => this.options.logger },
      onEvent: () => {},
      onMembers: () => this.onMembers(),
      onFatal: (error) => this.fail(error),
    });
    this.add(options.id, hosted);
    this.groups.push(group);
    this.deferred.add(hosted);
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
    if (this.state !== "new" || id === BOOK || this.hosted.has(id)) {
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
    if (this.isRemoved) throw new HostError({ code: "removed", node: this.name });
    if (this.book.rejection !== "") throw this.lostData(this.book.rejection);
    await this.until((wake) => this.book.begin(log, wake));
    this.isTransportOpen = true;
    await this.options.transport.open({
      name: this.name,
      // Deliver in a microtask. A transport may call `receive` from within `send`, in the middle of a step, and steps
      // must not nest (K1).
      receive: (from, message) => queueMicrotask(() => this.receive(from, message)),
    });
    this.checkNotStopped();
    this.state = "running";
    this.ticker = setInterval(() => this.tick(), TICK_MS);
    for (const each of this.hosted.values()) {
      if (this.deferred.has(each)) each.defer();
      else each.start();
    }
    if (this.sessions.isEstablished) this.startGroups();
    this.connect(this.currentMembers());
    let timer: NodeJS.Timeout | undefined;
    const delayMs = this.reachable.size > 1 ? ANSWER_MS : 0;
    await this.until((wake) => (timer = setTimeout(wake, delayMs))).finally(() => clearTimeout(timer));
    this.wake = undefined;
    this.explainWait();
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

  private startGroups(): void {
    for (const hosted of this.deferred) hosted.start(this.book.diskId);
    this.deferred.clear();
  }

  private tick(): void {
    this.sessions.tick();
    for (const group of this.groups) if (group.isLeader) this.replaceDisks(group);
  }

  /** Swaps a member's new storage into the group in place of its lost one. If that fails, the next tick tries again. */
  private replaceDisks(group: Group<unknown>): void {
    const { logger } = this.options;
    const id = this.sessions.connectedDisks.find((each) => replacementIn(group.disks, each).length > 0);
    if (id === undefined || this.replacing.has(group)) return;
    this.replacing.add(group);
    const peer = nameOf(id);
    void group
      .replaceDisk(id)
      .then(
        () => logger.warn({ peer }, `${peer} has a new storage, and votes again once it has caught up`),
        (err: unknown) => logger.debug({ peer, err }, "cannot record a new storage yet"),
      )
      .finally(() => this.replacing.delete(group));
  }

  private explainWait(): void {
    if (this.sessions.awaited.length === 0) return;
    const explain = (): void => {
      const { awaited } = this.sessions;
      if (this.state !== "running" || awaited.length === 0) return;
      const text = `waiting for ${awaited.join(", ")}: the storage is empty, and ${this.options.isVolatile ? "all" : "most"} founders must confirm that the cluster is new`;
      this.options.logger.warn({ awaited }, text);
    };
    unref(setTimeout(explain, PATIENCE_MS));
  }

  private recover(id: number, record: Uint8Array): void {
    if (id === BOOK) return this.book.recover(record);
    const hosted = this.hosted.get(id);
    if (hosted !== undefined) return hosted.recover(record);
    const reason = "this storage holds the data of another kind of process. Give each member a storage of its own";
    throw new HostError({ code: "unusableData", reason });
  }

  private onDurable(position: number): void {
    this.durable = Math.min(position, this.appended);
    this.book.onDurable(position);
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

  /** Whether this node hosts groups and still waits to be added to them. */
  private get isJoining(): boolean {
    return this.groups.length > 0 && isJoining(this.groups);
  }

  private get isRemoved(): boolean {
    return departureOf(this.name, this.groups) === "certain";
  }

  /** The members in this node's log, or in its options if the log has none. */
  private get members(): ReadonlyMap<NodeId, string> {
    const configured = this.options.members;
    if (isJoining(this.groups)) return configured;
    return new Map(
      this.groups.flatMap(({ log: { configuration } }) =>
        members(configuration).map((member) => {
          const address = traitsOf(configuration, member).address || configured.get(member);
          return [member, address ?? this.reported.get(member) ?? ""] as const;
        }),
      ),
    );
  }

  private currentMembers(): ReadonlyMap<NodeId, string> {
    const added = [...this.reported].filter(([peer]) => departureOf(peer, this.groups) === undefined);
    return new Map([[this.name, this.options.members.get(this.name)!], ...added, ...this.members]);
  }

  private connect(addresses: ReadonlyMap<NodeId, string>): void {
    if (this.state !== "running") return;
    this.reachable = addresses;
    try {
      this.options.transport.setMembers?.(addresses);
    } catch (error) {
      return this.fail(error);
    }
    this.sessions.setPeers([...addresses.keys()].filter((peer) => peer !== this.name));
  }

  private onMembers(): void {
    if (this.state !== "running") return;
    // Defer the call, because this runs inside a step of the group, and a failing transport must not interrupt the
    // step.
    soon(() => this.connect(new Map([...this.reachable, ...this.currentMembers()])));
    clearTimeout(this.removal);
    this.removal = setTimeout(() => {
      this.connect(this.currentMembers());
      if (this.isRemoved) this.fail(new HostError({ code: "removed", node: this.name }));
    }, REMOVAL_MS);
  }

  private onReported(from: NodeId, reported: readonly { member: NodeId; address: string }[]): void {
    const unknown = reported.filter(({ member }) => !this.reachable.has(member) && !this.reported.has(member));
    for (const { member, address } of unknown) this.reported.set(member, address);
    if (unknown.length === 0) return;
    this.options.logger.debug({ peer: from, members: unknown }, "learned of other members");
    this.connect(new Map([...this.reachable, ...this.currentMembers()]));
  }

  private refusalOf(peer: NodeId): Refusal | undefined {
    if (this.reachable.has(peer)) return undefined;
    return departureOf(peer, this.groups) === "certain"
      ? { reason: "removedNode", text: `${peer} was removed from the cluster` }
      : { reason: "unknownNode", text: `${peer} is not a member, according to ${this.name}` };
  }

  private onRefused(peer: NodeId, { reason, text }: Refusal): void {
    if (reason === "unknownNode" && this.isJoining) return this.options.logger.debug({ peer }, text);
    const isDataLost = reason === "replacedDirectory" || reason === "outdatedDirectory";
    if (isDataLost && !this.book.isEstablished && this.groups.length > 0) {
      this.options.logger.warn(
        { peer },
        `${peer} knows ${this.name} with another storage, so it rejoins with this empty one`,
      );
      return this.sessions.rejoin();
    }
    this.warnings.warn(peer, text);
    // Do not stop because a peer does not know this node. The peer's log may just lag behind.
    if (reason === "unknownNode") return;
    // The peer may remember a different storage for this member only because a stray process once used this member's
    // name. So a member with data stops only if a majority rejects it for that reason.
    const isProven = reason === "outdatedDirectory" || (isDataLost && !this.book.isEstablished);
    const voters = otherVoters(this.name, this.groups, this.options.members.keys());
    if (!isProven && !this.refusals.refuse(peer, reason, voters)) return;
    if (reason === "removedNode") return this.fail(new HostError({ code: "removed", node: this.name }));
    if (!isDataLost) return this.fail(new HostError({ code: "refused", peer, reason: text, isDataLost }));
    this.book.rejection = text;
    this.book.save();
    this.fail(this.lostData(text, peer));
  }

  private lostData(finding: string, peer: string = "another member"): HostError {
    const advice =
      this.groups.length > 0
        ? `Delete that storage and start ${this.name} again, which then rejoins with the state of the others`
        : `Start ${this.name} with its latest storage, or start a new cluster`;
    return new HostError({ code: "refused", peer, reason: `${finding}. ${advice}`, isDataLost: true });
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
    clearInterval(this.ticker);
    clearTimeout(this.removal);
    for (const each of this.hosted.values()) each.stop();
    this.wake?.();
  }

  private async close(graceMs: number): Promise<void> {
    if (this.state === "running" && this.reachable.size > 1) {
      const leading = this.groups.filter((group) => group.isLeader);
      // If no successor takes over in time, the others elect a leader.
      await Promise.allSettled(leading.map((group) => group.transfer(undefined, graceMs)));
    }
    if (this.state === "running") this.sessions.savePositions();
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
