/**
 * Runs one protocol process in production. The driver calls the process's handlers one at a time, and carries out their
 * effects on the node's shared write-ahead log, transport and clock, as `protocols/kernel/PROTOCOL.md` demands.
 *
 * Its main job is the write-ahead rule (K4). A message, reply or output is held back until the records persisted before
 * it are on disk, and the held effects are then released in order.
 */

import {
  type Checkpoint,
  type Codec,
  type Context,
  HeldEffects,
  MalformedInput,
  type NodeId,
  PendingMap,
  type Position,
  type Process,
  type RequestId,
  type Vocabulary,
  Writer,
} from "@quorate/kernel";
import { soon, type Turn } from "@quorate/net/turn";

import { Timers } from "./timers.ts";

/**
 * When this many messages, replies and outputs are waiting for a disk sync, further messages are dropped. Replies and
 * outputs are never dropped.
 */
const MAX_HELD = 100_000;

/**
 * While a process is waiting to start, its driver queues up to this many requests for it. The same limit applies to
 * messages.
 */
const MAX_DEFERRED = 10_000;

/** The disk counts as stalled once records have waited for this long without any write completing. */
const STALLED_MS = 3000;
/**
 * A longer gap between two steps counts as only this much waiting, because the event loop may have been paused instead.
 */
const MAX_GAP_MS = 1000;

/** Explains a stalled disk to clients and operators. */
export const DISK_HANGS = "the disk of this node is not completing writes";

/** The methods of a write-ahead log that a driver needs. */
export interface SharedLog {
  /**
   * Adds a record to the next disk write, and returns its position in the node's write-ahead log. If the record is
   * later corrupted on disk, recovery returns `placeholder` in its place. Pass an empty placeholder for none.
   * @param isHint - Whether the process can do without the record, so that damage to it need not be noticed.
   */
  append(group: number, record: Uint8Array, placeholder?: Uint8Array, isHint?: boolean): number;
  /** Writes the appended records to disk, unless a write is already in progress. */
  flush(): void;
  /** Replaces all of a group's earlier records with these. */
  checkpoint(group: number, records: Checkpoint<Uint8Array>): void;
}

/** The methods of a transport that a driver needs. */
export interface SharedTransport {
  /**
   * Sends a message to a group on another node.
   * @param isUrgent - Whether the message may overtake those that are already queued (K22).
   */
  send<M>(to: NodeId, group: number, codec: Codec<M>, message: M, isUrgent?: boolean): void;
}

export interface DriverOptions<V extends Vocabulary> {
  readonly self: NodeId;
  /** Identifies the process in the shared log and in messages. */
  readonly group: number;
  readonly process: Process<V>;
  readonly messages: Codec<V["Message"]>;
  readonly records: Codec<V["Record"]>;
  /**
   * Returns a small placeholder to store with a log record. If the record is later corrupted on disk, recovery gets the
   * placeholder instead. A corrupted record without a placeholder prevents the node from starting.
   */
  readonly placeholderOf?: (record: V["Record"]) => V["Record"] | undefined;
  /** Whether the process recovers correctly without this record, if it is the last one. Default: never. */
  readonly isHint?: (record: V["Record"]) => boolean;
  readonly log: SharedLog;
  readonly transport: SharedTransport;
  /** Sends the messages of a process that has connections of its own, in place of the cluster's transport. */
  readonly sendOutside?: (to: NodeId, message: V["Message"]) => void;
  readonly turn: Pick<Turn, "whenDrained" | "atEnd">;
  readonly onOutput: (value: V["Output"]) => void;
  readonly onNote: (note: V["Note"]) => void;
  /** Receives the errors that response callbacks throw. Those are the caller's bugs, so the process keeps running. */
  readonly onError: (error: unknown) => void;
  /** Called when the process has thrown an error. The driver has stopped by then. */
  readonly onFatal: (error: unknown) => void;
  /**
   * The response for requests that are still pending when the driver stops. It must say that the outcome is unknown.
   */
  readonly stopped: V["Response"];
}

/** A message, reply or output that is held back until the process's record at `position` is durable. */
interface Held<V extends Vocabulary> {
  readonly position: Position;
  readonly kind: "send" | "reply" | "output";
  readonly to: NodeId;
  readonly request: RequestId;
  readonly value: V["Message"] | V["Response"] | V["Output"];
}

export class Driver<V extends Vocabulary> implements Context<V> {
  self: NodeId;
  now = 0;

  private readonly options: DriverOptions<V>;
  private readonly timers: Timers<V["Timer"]>;
  private readonly writer = new Writer();
  private readonly placeholderWriter = new Writer();
  private readonly pending = new PendingMap<RequestId, (response: V["Response"]) => void>();
  private requests: RequestId = 0;
  /** How many records the process has persisted since its start. */
  private persisted: Position = 0;
  /**
   * How many of the process's records have reached the disk. While this is less than `persisted`, outgoing messages and
   * replies are held back.
   */
  private durable: Position = 0;
  /** Positions in the node's write-ahead log of this process's records that are not yet durable. */
  private logPositions: number[] = [];
  /** How long those records have waited since the disk last completed a write. Each step brings it up to date. */
  private waitedMs = 0;
  private readonly held = new HeldEffects<Held<V>>();
  private idleDue = false;
  private running = false;
  /**
   * True while a handler of the process is running, or while delayed messages and replies are being sent. Requests are
   * queued meanwhile, because handlers must not nest and their effects must stay in order (K1, K4).
   */
  private busy = false;
  private draining = false;
  private readonly waiting: { readonly id: RequestId; readonly request: V["Request"] }[] = [];
  private stopped = false;
  /** The messages that arrived between {@link defer} and {@link start}. Undefined at all other times. */
  private deferred: { readonly from: NodeId; readonly message: V["Message"] }[] | undefined;
  private readonly idle = (): void => this.onIdle();
  private readonly flush = (): void => {
    if (this.logPositions.length > 0) this.options.log.flush();
  };

  constructor(options: DriverOptions<V>) {
    this.options = options;
    this.self = options.self;
    this.timers = new Timers((timer) => this.step((process) => process.onTimer?.(this, timer)));
  }

  /** Whether the disk has completed none of the process's writes for a few seconds. */
  get isDiskStalled(): boolean {
    return this.waitedMs > STALLED_MS;
  }

  /** Passes one record from the log to the process for recovery. Call this before {@link start}. */
  recover(record: V["Record"]): void {
    this.options.process.recover?.(record);
  }

  /**
   * Announces that {@link start} will be called later. Until then, requests and messages are queued instead of
   * rejected.
   */
  defer(): void {
    if (!this.stopped) this.deferred ??= [];
  }

  /**
   * Runs the process's first step, and then delivers the queued messages.
   * @param self - The process's id, if it was not known when the driver was created.
   */
  start(self: NodeId = this.self): void {
    if (this.stopped) return;
    // If the process starts under a different id than it was created with, drop the queued messages. They were
    // addressed to the old id.
    const deferred = self === this.self ? (this.deferred ?? []) : [];
    this.deferred = undefined;
    this.self = self;
    this.running = true;
    this.step((process) => process.onStart(this));
    for (const { from, message } of deferred) {
      try {
        this.receive(from, message);
      } catch {
        // A malformed message is dropped (K20). `receive` throws nothing else.
      }
    }
  }

  /** Like {@link stop}, but pending requests get no response, as in a crash. */
  abandon(): void {
    this.running = false;
    this.stopped = true;
    this.timers.clear();
    this.held.clear();
    this.waiting.length = 0;
    this.deferred = undefined;
  }

  /**
   * Stops the process and its timers, and drops the messages and replies that were waiting for the disk. Pending
   * requests get the `stopped` response.
   */
  stop(): void {
    this.abandon();
    for (const id of this.pending.keys()) this.answer(id, this.options.stopped);
  }

  /** Sends a request to the process; `onResponse` is called once. Returns the request's id. */
  request(request: V["Request"], onResponse: (response: V["Response"]) => void): RequestId {
    const id = ++this.requests;
    const canWait = this.deferred !== undefined && this.waiting.length < MAX_DEFERRED;
    if (!this.running && !canWait) {
      onResponse(this.options.stopped);
      return id;
    }
    this.pending.set(id, onResponse);
    if (this.busy || canWait) this.waiting.push({ id, request });
    else this.ask(id, request);
    return id;
  }

  /**
   * Forgets the callback of a request whose caller has given up. A process may never reply (K16), so the callback would
   * otherwise leak.
   */
  forget(id: RequestId): void {
    this.pending.delete(id);
  }

  private ask(id: RequestId, request: V["Request"]): void {
    this.begin();
    try {
      this.options.process.onRequest?.(this, id, request);
    } catch (error) {
      this.fail(error);
    }
    this.end();
  }

  /**
   * Delivers a message from another node to the process.
   * @throws MalformedInput if the process cannot decode bytes inside the message (K20).
   */
  receive(from: NodeId, message: V["Message"]): void {
    if (!this.running) {
      if (this.deferred !== undefined && this.deferred.length < MAX_DEFERRED) this.deferred.push({ from, message });
      return;
    }
    this.begin();
    try {
      this.options.process.onMessage(this, from, message);
    } catch (error) {
      if (error instanceof MalformedInput) throw error;
      this.fail(error);
    } finally {
      this.end();
    }
  }

  unreachable(peer: NodeId): void {
    this.step((process) => process.onUnreachable?.(this, peer));
  }

  /**
   * Called when the shared log is durable up to `logPosition`. Releases the effects that were waiting for those
   * records, and then tells the process.
   */
  onDurable(logPosition: number): void {
    const { logPositions } = this;
    let count = 0;
    while (count < logPositions.length && logPositions[count]! <= logPosition) count++;
    if (count === 0 || this.stopped) return;
    logPositions.splice(0, count);
    this.durable += count;
    this.waitedMs = 0;
    this.busy = true;
    this.release();
    this.end();
    this.step((process) => process.onDurable?.(this, this.durable));
  }

  send(to: NodeId, message: V["Message"]): void {
    if (this.durable === this.persisted) this.transmit(to, message);
    else this.hold("send", to, 0, message);
  }

  sendEagerly(to: NodeId, message: V["Message"]): void {
    this.transmit(to, message);
  }

  persist(record: V["Record"]): Position {
    const { writer, placeholderWriter, options } = this;
    writer.length = 0;
    placeholderWriter.length = 0;
    options.records.write(writer, record);
    const placeholder = options.placeholderOf?.(record);
    if (placeholder !== undefined) options.records.write(placeholderWriter, placeholder);
    this.logPositions.push(
      options.log.append(options.group, writer.view(), placeholderWriter.view(), options.isHint?.(record)),
    );
    return ++this.persisted;
  }

  checkpoint(records: Checkpoint<V["Record"]>): void {
    this.options.log.checkpoint(
      this.options.group,
      new EncodedRecords(this.options.records, records, (error) => this.fail(error)),
    );
  }

  setTimer(timer: V["Timer"], delayMs: number, jitterMs: number = 0): void {
    this.timers.set(timer, jitterMs === 0 ? delayMs : delayMs + Math.random() * jitterMs);
  }

  cancelTimer(timer: V["Timer"]): void {
    this.timers.cancel(timer);
  }

  reply(request: RequestId, response: V["Response"]): void {
    if (this.durable === this.persisted) this.answer(request, response);
    else this.hold("reply", "", request, response);
  }

  replyEagerly(request: RequestId, response: V["Response"]): void {
    this.answer(request, response);
  }

  output(value: V["Output"]): void {
    if (this.durable === this.persisted) this.options.onOutput(value);
    else this.hold("output", "", 0, value);
  }

  outputEagerly(value: V["Output"]): void {
    this.options.onOutput(value);
  }

  note(observation: V["Note"]): void {
    this.options.onNote(observation);
  }

  choose(count: number): number {
    return Math.floor(Math.random() * count);
  }

  private step(run: (process: Process<V>) => void): void {
    if (!this.running) return;
    this.begin();
    try {
      run(this.options.process);
    } catch (error) {
      this.fail(error);
    }
    this.end();
  }

  private begin(): void {
    const now = performance.now();
    if (this.logPositions.length > 0) this.waitedMs += Math.min(now - this.now, MAX_GAP_MS);
    this.now = now;
    this.busy = true;
    if (this.idleDue) return;
    this.idleDue = true;
    this.options.turn.whenDrained(this.idle);
  }

  /** Ends a step, and then runs the requests that were queued during it. */
  private end(): void {
    this.busy = false;
    const { waiting } = this;
    if (waiting.length === 0 || this.draining) return;
    this.draining = true;
    // The queue can grow during this loop, because each request may cause further ones.
    for (let i = 0; i < waiting.length && this.running; i++) {
      this.ask(waiting[i]!.id, waiting[i]!.request);
    }
    waiting.length = 0;
    this.draining = false;
  }

  private onIdle(): void {
    this.idleDue = false;
    if (!this.running) return;
    this.busy = true;
    this.now = performance.now();
    // Flush the write-ahead log only at the end of this event-loop iteration, so that the records of all groups share
    // one disk write.
    this.options.turn.atEnd(this.flush);
    try {
      this.options.process.onIdle?.(this);
    } catch (error) {
      this.fail(error);
    }
    this.end();
  }

  private fail(error: unknown): void {
    this.stop();
    this.options.onFatal(error);
  }

  private hold(kind: Held<V>["kind"], to: NodeId, request: RequestId, value: Held<V>["value"]): void {
    // If the disk hangs, drop messages instead of queueing them without limit. Protocols tolerate lost messages (K3).
    if (kind === "send" && this.held.size >= MAX_HELD) return;
    this.held.hold({ position: this.persisted, kind, to, request, value });
  }

  private release(): void {
    for (const effect of this.held.release(this.durable)) {
      if (effect.kind === "send") this.transmit(effect.to, effect.value);
      else if (effect.kind === "reply") this.answer(effect.request, effect.value);
      else this.options.onOutput(effect.value);
    }
  }

  private transmit(to: NodeId, message: V["Message"]): void {
    if (this.stopped) return;
    if (this.options.sendOutside !== undefined) return this.options.sendOutside(to, message);
    if (to === this.self) {
      soon(() => this.step((process) => process.onMessage(this, to, message)));
      return;
    }
    const { process, transport, group, messages } = this.options;
    const urgent = process.urgent?.(message);
    if (urgent !== undefined) transport.send(to, group, messages, urgent, true);
    if (urgent !== message) transport.send(to, group, messages, message, false);
  }

  private answer(request: RequestId, response: V["Response"]): void {
    const onResponse = this.pending.get(request);
    if (onResponse === undefined) return;
    this.pending.delete(request);
    try {
      onResponse(response);
    } catch (error) {
      this.options.onError(error);
    }
  }
}

/**
 * Encodes a checkpoint's records one at a time, as the log asks for them. The buffer is reused, so each result is valid
 * only until the next call.
 */
class EncodedRecords<T> implements IterableIterator<Uint8Array> {
  readonly completed: () => void;
  private readonly codec: Codec<T>;
  private readonly records: Iterator<T>;
  private readonly writer = new Writer();
  private readonly onFatal: (error: unknown) => void;

  constructor(codec: Codec<T>, records: Checkpoint<T>, onFatal: (error: unknown) => void) {
    this.completed = () => records.completed?.();
    this.onFatal = onFatal;
    this.codec = codec;
    this.records = records[Symbol.iterator]();
  }

  [Symbol.iterator](): this {
    return this;
  }

  next(): IteratorResult<Uint8Array> {
    try {
      const { done, value } = this.records.next();
      if (done === true) return { done: true, value: undefined };
      this.writer.length = 0;
      this.codec.write(this.writer, value);
      return { done: false, value: this.writer.view() };
    } catch (error) {
      this.onFatal(error);
      throw error;
    }
  }

  /** Closes the source, even if it was never read, so that it can release its resources. */
  return(): IteratorResult<Uint8Array> {
    this.records.return?.();
    return { done: true, value: undefined };
  }
}
