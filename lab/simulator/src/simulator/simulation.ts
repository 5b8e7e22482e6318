/**
 * The deterministic simulator. It runs a cluster of processes in virtual time, from one seed. It simulates a network
 * with latency, limited bandwidth, loss, duplication, blocked links and partitions, and disks that stall, fill up and
 * lose unsynced records. It also simulates clock drift, processor time, crashes, pauses and restarts.
 *
 * The same seed gives the same run on every JavaScript engine, because times and random numbers are integers, and
 * simultaneous events happen in the order in which they were scheduled.
 */

import {
  checkChoice,
  freeze,
  type NodeId,
  type Process,
  Random,
  refuseAsync,
  refuseAsyncProcess,
  refuseOptions,
  type RequestId,
  synchronous,
  type Vocabulary,
} from "@quorate/kernel";

import { HostileMembers } from "../hostile/hostile-members.ts";
import { Clock } from "./clock.ts";
import type { Disk } from "./disk.ts";
import { SeededChoices, type Choices, LOST } from "./choices.ts";
import { SimEvent, type Kind } from "./sim-event.ts";
import { Host, type HostEvent } from "./host.ts";
import { Network, type Way, WAYS } from "./network.ts";
import { OldCopies } from "./old-copies.ts";
import { type Observer, observerOf } from "./observer.ts";
import { checkedConditions, checkMs, type SimulationOptions } from "./options.ts";
import { EventQueue, OUT } from "./queue.ts";

const NO_DELAYS: readonly number[] = [];

/**
 * A simulated cluster, with methods to send requests, inject faults and advance virtual time.
 * @throws TypeError or RangeError if an option is unknown or invalid.
 * @example new Simulation({ seed: 1, nodes: ["a"], create: () => ({ onStart() {}, onMessage() {} }) }).runFor(1000);
 */
export class Simulation<V extends Vocabulary, P extends Process<V>> {
  now = 0;
  steps = 0;
  /**
   * A seeded random number generator for the test that drives the simulation. The simulation itself never draws from
   * it.
   */
  readonly random: Random;
  readonly options: SimulationOptions<V, P>;
  readonly observer: Observer<V, P> | undefined;
  readonly choices: Choices;
  /** Saved copies of the nodes' disks, to which a disk can be rolled back. */
  readonly copies: OldCopies<V, P>;
  readonly hostile: HostileMembers;
  /** The node whose handler threw, if any. That node has stopped (K18). */
  failed: NodeId | undefined;

  private readonly ids: NodeId[] = [];
  private readonly hosts: Map<NodeId, Host<V, P>> = new Map();
  private readonly queue: EventQueue<HostEvent<V, P>> = new EventQueue();
  private readonly asked: Map<RequestId, (response: V["Response"]) => void> = new Map();
  private readonly network: Network;
  private readonly capacity: number;
  private order = 0;
  /**
   * Events of the same millisecond run by ascending `order`. Those that waited during a pause get negative numbers, so
   * that they run before the events that are already queued. This is the lowest such number so far.
   */
  private overdueOrder = 0;
  private requests = 0;

  constructor(options: SimulationOptions<V, P>) {
    const conditions = checkedConditions(options);
    refuseAsync(options, ["create", "onNote", "onOutput", "substitute", "workMs"]);
    this.options = options;
    this.random = new Random(options.seed).fork(0);
    this.choices = options.choices ?? new SeededChoices(options.seed, conditions);
    this.capacity = conditions.capacity;
    this.network = new Network(conditions.bytesPerMs);
    this.hostile = new HostileMembers(new Random(options.seed).fork(1), options.messages);
    this.observer = observerOf(options);
    this.copies = new OldCopies(this.hosts, options.acceptsOldCopies !== true);
    for (const id of options.nodes) this.add(id);
    if (options.down !== true) for (const id of options.nodes) this.start(id);
  }

  /** Adds a node with an empty disk. It is down until you {@link start} it. */
  add(id: NodeId): void {
    if (this.hosts.has(id)) throw new RangeError(`there is already a node ${id}`);
    const index = this.ids.push(id) - 1;
    const clock = new Clock(0, this.choices.offset(index), this.choices.rate(index));
    this.hosts.set(id, new Host<V, P>(id, index, clock, this));
  }

  // Queries.

  get nodes(): readonly NodeId[] {
    return this.ids;
  }

  /** The earliest time at which a message that is sent now can arrive. It is `Infinity` while the link is cut. */
  opensAt(from: NodeId, to: NodeId): number {
    const [sender, receiver] = [this.host(from).index, this.host(to).index];
    if (this.network.blocks(sender, receiver)) return Infinity;
    return this.network.opensAt(sender, receiver);
  }

  /** The process on a node, or `undefined` while it is down. */
  process(id: NodeId): P | undefined {
    return this.host(id).process;
  }

  /**
   * Returns the process that a node would recover from its disk now. If the disk was rolled back, its content before
   * the rollback is used. You must not change the result.
   */
  recovered(id: NodeId): P {
    return this.copies.replacedProcess(id) ?? this.host(id).recovery.process;
  }

  /** The processes of running nodes. */
  get processes(): readonly P[] {
    return [...this.hosts.values()].flatMap((host) => host.process ?? []);
  }

  isUp(id: NodeId): boolean {
    return this.host(id).process !== undefined;
  }

  isPaused(id: NodeId): boolean {
    return this.host(id).paused;
  }

  /** Number of a node's records that are not durable yet. */
  unsynced(id: NodeId): number {
    return this.host(id).disk.unsynced;
  }

  disk(id: NodeId): Disk<V["Record"]> {
    return this.host(id).disk;
  }

  /** Returns the number of bytes sent on a directed link. Bytes are only counted if links have a limited bandwidth. */
  bytesSent(from: NodeId, to: NodeId): number {
    return this.network.bytesOn(this.host(from).index, this.host(to).index);
  }

  // Requests.

  /** Sends a request to a node. Returns its id, by which observers identify the response. */
  request(id: NodeId, request: V["Request"], onResponse?: (response: V["Response"]) => void): RequestId {
    const number = ++this.requests;
    const host = this.host(id);
    if (host.process === undefined) return number; // The node is down, so there is no response (K16).
    if (onResponse !== undefined) this.asked.set(number, onResponse);
    this.schedule(0, "request", host, id, this.frozen(request), number);
    return number;
  }

  // Faults of processes.

  /** Crashes a node. Unsynced records are lost. */
  crash(id: NodeId, ...more: never[]): void {
    refuseOptions(more, "to empty the disk too, call wipe after crash");
    const host = this.host(id);
    if (host.process === undefined) return;
    this.end(host);
    for (const other of this.hosts.values()) {
      if (other.process === undefined) continue;
      const delay = this.choices.hint(other.index, host.index);
      if (delay !== LOST) this.schedule(delay, "unreachable", other, id, undefined, 0);
    }
  }

  /** Starts a node with the content of its disk. A node with a damaged disk stays down (K14). */
  start(id: NodeId, ...more: never[]): void {
    refuseOptions(more, "to start with an empty disk or another release, call wipe or upgrade first");
    const host = this.host(id);
    if (host.process !== undefined) throw new TypeError(`${id} is already running; crash it first`);
    if (host.disk.damaged) return;
    const process = synchronous(this.options.create(id, host.release), this.options, "create");
    refuseAsyncProcess(process);
    host.process = process;
    host.disk.start(++host.incarnation);
    host.now = host.clock.at(this.now);
    this.steps++;
    this.observer?.steps?.(id, "start", id, undefined, this.steps);
    try {
      for (const record of host.disk.recovery()) synchronous(process.recover?.(record), process, "recover");
      this.observer?.started?.(id, process);
      synchronous(process.onStart(host), process, "onStart");
      synchronous(process.onIdle?.(host), process, "onIdle");
    } catch (error) {
      this.fail(host);
      throw error;
    }
    this.conclude(host, process, true);
  }

  private conclude(host: Host<V, P>, process: P, drained: boolean): void {
    host.charge(process);
    this.observer?.stepped?.(host.self, process);
    const records = drained ? this.options.checkpoint?.(host.self, process) : undefined;
    if (records !== undefined) host.checkpoint(records);
    this.flush(host);
  }

  /** Pauses a node's process, like a long garbage collection: input waits, and timers are late. */
  pause(id: NodeId, ...more: never[]): void {
    refuseOptions(more, "the node stays paused until you call resume");
    const host = this.host(id);
    if (host.process !== undefined) host.paused = true;
  }

  resume(id: NodeId): void {
    const host = this.host(id);
    if (!host.paused) return;
    host.paused = false;
    const { backlog } = host;
    host.backlog = [];
    this.overdueOrder -= backlog.length;
    for (const [index, event] of backlog.entries()) {
      event.time = this.now;
      if (this.options.resumesInDueOrder === true) event.order = this.overdueOrder + index;
      this.queue.push(event);
    }
  }

  /** Upgrades a node, so that it runs the next software release from its next start on. */
  upgrade(id: NodeId): void {
    this.host(id).release++;
    this.host(id).recovery.forget();
  }

  /** Lets a node's clock jump forward, so that its timers are due earlier. */
  jump(id: NodeId, ms: number): void {
    checkMs("ms", ms);
    const host = this.host(id);
    host.clock.jump(this.now, ms);
    const sooner = host.clock.lasts(ms);
    for (const armed of host.timers.values()) {
      if (armed.at === OUT) continue;
      this.queue.remove(armed);
      armed.time = Math.max(this.now, armed.time - sooner);
      this.queue.push(armed);
    }
  }

  // Faults of disks.

  /** Replaces the disk of a stopped node by an empty one. */
  wipe(id: NodeId): void {
    const host = this.host(id);
    if (host.process !== undefined) throw new TypeError(`${id} is running; crash it before you wipe its disk`);
    host.disk.wipe();
    this.observer?.wiped?.(id);
  }

  /** Stalls all writes of a node until {@link release}. */
  stall(id: NodeId, ...more: never[]): void {
    refuseOptions(more, "the disk stalls until you call release");
    this.host(id).disk.stalled = true;
  }

  /** Ends a stall. */
  release(id: NodeId): void {
    const host = this.host(id);
    const { disk } = host;
    disk.stalled = false;
    const { overdue } = disk;
    disk.overdue = undefined;
    if (overdue !== undefined && host.process !== undefined) {
      this.schedule(0, "sync", host, host.self, undefined, overdue);
    } else this.flush(host);
  }

  /** Fills a node's disk. Until {@link free} is called, the node's next write fails and stops its process. */
  fill(id: NodeId): void {
    this.host(id).disk.full = true;
  }

  free(id: NodeId): void {
    this.host(id).disk.full = false;
  }

  /** Damages durable data on a node's disk, so that it does not start again unless it is wiped. */
  damage(id: NodeId): void {
    this.host(id).disk.damaged = true;
  }

  // Faults of the network.

  /** Blocks messages from one node to another. */
  sever(from: NodeId, to: NodeId, ...more: never[]): void {
    refuseOptions(more, "the link stays severed until you call mend");
    this.network.sever(this.host(from).index, this.host(to).index);
  }

  /** Reverts {@link sever}. */
  mend(from: NodeId, to: NodeId): void {
    this.network.mend(this.host(from).index, this.host(to).index);
  }

  /** Blocks messages between `side` and all other nodes: in both directions, only into it, or only out of it. */
  partition(side: readonly NodeId[], way: Way = "both"): void {
    checkChoice("way", way, WAYS);
    this.network.partition(
      side.map((id) => this.host(id).index),
      way,
    );
  }

  /** Ends all cuts and partitions. */
  heal(): void {
    this.network.heal();
  }

  /** Holds back all messages from and to a node for the next `ms` milliseconds. They arrive when that time is over. */
  clog(id: NodeId, ms: number): void {
    checkMs("ms", ms);
    this.network.clog(this.host(id).index, this.now + ms);
  }

  unclog(): void {
    this.network.unclog();
  }

  /** Lets the messages in flight arrive within `ms` milliseconds, except that they still wait for a {@link clog}. */
  hasten(ms: number): void {
    checkMs("ms", ms);
    for (const event of this.queue.items()) {
      if (event.kind !== "message") continue;
      const time = Math.max(this.now + ms, this.network.opensAt(event.number, event.host.index));
      if (time >= event.time) continue;
      this.queue.remove(event);
      event.time = time;
      this.queue.push(event);
    }
  }

  // Time.

  /** Runs all events up to and including `time`, and sets the clock to it. */
  runUntil(time: number): void {
    checkMs("time", time);
    if (!(time >= this.now)) throw new RangeError(`the simulation is at ${this.now} ms, and cannot run until ${time}`);
    for (;;) {
      const next = this.queue.peek();
      if (next === undefined || next.time > time) break;
      this.step();
    }
    this.now = time;
  }

  runFor(durationMs: number): void {
    checkMs("durationMs", durationMs);
    this.runUntil(this.now + durationMs);
  }

  /** Advances the clock without running events. No event may be due before `time`. */
  passTo(time: number): void {
    checkMs("time", time);
    if (!(time >= this.now && time <= this.nextTime))
      throw new RangeError(
        `the time is ${time}, but must be from ${this.now} to that of the next event, ${this.nextTime}`,
      );
    this.now = time;
  }

  /** Time of the next event; `Infinity` if there is none. */
  get nextTime(): number {
    return this.queue.peek()?.time ?? Infinity;
  }

  /**
   * Runs the next event. Returns false if there is none.
   *
   * @throws any error of a handler. The node is then down, and its name is in {@link failed}.
   */
  step(): boolean {
    const event = this.queue.pop();
    if (event === undefined) return false;
    this.now = event.time;
    const { host, kind, incarnation } = event;
    if (event.onLink) {
      event.onLink = false;
      this.network.arrives(event.number, host.index);
    }
    const { process } = host;
    if (process === undefined || (incarnation !== 0 && incarnation !== host.incarnation)) return true;
    if (kind === "message" && !this.copies.connects(event.from, host.self)) return true;
    if (host.paused) {
      host.backlog.push(event);
      return true;
    }
    if (host.busyUntil > this.now) {
      event.time = host.busyUntil;
      this.queue.push(event);
      return true;
    }
    if (kind === "sync" && host.disk.stalled) {
      host.disk.overdue = event.number;
      return true;
    }
    this.steps++;
    host.now = host.clock.at(this.now);
    this.observer?.steps?.(host.self, kind, event.from, event.payload, event.cause);
    let drained = true;
    try {
      host.handle(process, event);
      if (kind !== "idle") drained = this.idle(host, process);
    } catch (error) {
      if (!this.hostile.excuses(host.self, error)) {
        this.fail(host);
        throw error;
      }
      drained = false;
      this.schedule(0, "idle", host, host.self, undefined, 0);
    }
    this.conclude(host, process, drained);
    return true;
  }

  /**
   * Calls `onIdle`, and returns whether it did. If more events are due at the same time, the call is sometimes
   * postponed. The process then batches more input, so that batches of different sizes get tested.
   */
  private idle(host: Host<V, P>, process: P): boolean {
    const busy = this.queue.peek()?.time === this.now && this.choices.busy(host.index);
    if (busy) this.schedule(0, "idle", host, host.self, undefined, 0);
    else synchronous(process.onIdle?.(host), process, "onIdle");
    return !busy;
  }

  /** Stops a node's process, and decides how many of its unsynced records survive. */
  private end(host: Host<V, P>): void {
    const { unsynced } = host.disk;
    const kept = this.choices.kept(host.index, unsynced);
    host.clear();
    host.disk.crash(kept);
    this.observer?.stopped?.(host.self, kept, unsynced - kept);
  }

  private fail(host: Host<V, P>): void {
    this.failed = host.self;
    this.end(host);
  }

  // Methods that the simulated nodes (`Host`) call.

  transmit(from: Host<V, P>, to: NodeId, honest: V["Message"], eager: boolean): void {
    const message = this.hostile.exist ? this.hostile.replace(from.self, honest) : honest;
    const host = this.hosts.get(to);
    const { network } = this;
    if (host === undefined || network.blocks(from.index, host.index)) {
      this.observer?.sent?.(from.self, to, message, eager, NO_DELAYS);
      return;
    }
    const { capacity, now, choices } = this;
    const urgent = network.isLimited ? from.process?.urgent?.(message) : undefined;
    if (urgent !== undefined && urgent !== message) this.transmit(from, to, urgent, eager);
    const crowded = capacity > 0 && network.isFull(from.index, host.index, capacity);
    const latency = choices.message(from.index, host.index, crowded, now);
    const isUrgent = urgent === message;
    const first = network.delay(from.index, host.index, message, isUrgent, now, latency);
    const second = first === LOST ? LOST : choices.copy(from.index, host.index);
    const payload = this.frozen(message);
    if (first !== LOST) this.post(from, host, payload, first);
    if (second !== LOST) this.post(from, host, payload, second);
    this.observer?.sent?.(
      from.self,
      to,
      payload,
      eager,
      first === LOST ? NO_DELAYS : second === LOST ? [first] : [first, second],
    );
  }

  private post(from: Host<V, P>, to: Host<V, P>, payload: V["Message"], delay: number): void {
    const { index, self } = from;
    const time = Math.max(this.now + delay, this.network.opensAt(index, to.index));
    const order = this.order++;
    const cause = this.steps;
    const event = new SimEvent(time, order, "message", to, self, payload, index, 0, cause);
    if (this.capacity > 0) {
      event.onLink = true;
      this.network.departs(index, to.index);
    }
    this.queue.push(event);
  }

  /** Starts to write the records of the last step, unless a write is in progress. */
  private flush(host: Host<V, P>): void {
    const { disk } = host;
    if (disk.writing || disk.stalled || disk.durable === disk.persisted) return;
    if (disk.full) return this.crash(host.self);
    disk.writing = true;
    const delay = this.choices.write(host.index);
    this.schedule(delay, "sync", host, host.self, undefined, disk.persisted);
  }

  answer(node: NodeId, request: RequestId, response: V["Response"]): void {
    this.observer?.answered?.(node, request, response);
    const onResponse = this.asked.get(request);
    if (onResponse === undefined) return;
    this.asked.delete(request);
    onResponse(response);
  }

  frozen<T>(value: T): T {
    return this.options.freeze === true ? freeze(value) : value;
  }

  schedule(
    delay: number,
    kind: Kind,
    host: Host<V, P>,
    from: NodeId,
    payload: unknown,
    number: number,
  ): HostEvent<V, P> {
    const time = this.now + delay;
    const order = this.order++;
    const { incarnation } = host;
    const cause = this.steps;
    const event = new SimEvent(time, order, kind, host, from, payload, number, incarnation, cause);
    this.queue.push(event);
    return event;
  }

  /**
   * Moves a queued event to a new time. Among events with the same time, it is ordered as if it had just been
   * scheduled.
   */
  reschedule(event: HostEvent<V, P>, delay: number): void {
    this.queue.remove(event);
    event.time = this.now + delay;
    event.order = this.order++;
    event.cause = this.steps;
    this.queue.push(event);
  }

  cancel(event: HostEvent<V, P>): void {
    if (event.at !== OUT) this.queue.remove(event);
    else {
      const { backlog } = event.host;
      const at = backlog.indexOf(event);
      if (at >= 0) backlog.splice(at, 1);
    }
  }

  private host(id: NodeId): Host<V, P> {
    const host = this.hosts.get(id);
    if (host === undefined) throw new RangeError(`there is no node ${id}; the nodes are: ${this.ids.join(", ")}`);
    return host;
  }
}
