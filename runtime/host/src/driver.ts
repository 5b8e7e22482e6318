/**
 * Runs one process in production: a driver of the kernel's contract on the node's shared log,
 * transport and clock. Steps run one at a time. Effects that must wait for the disk are held in
 * order, and released by the sync that covers them.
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

import { StallWatch } from "./health/stall-watch.ts";
import { Timers } from "./timers.ts";

/** Messages and other effects that may wait for the disk; further messages are dropped. */
const MAX_HELD = 100_000;

/** Requests, and likewise messages, that may wait for a deferred start. */
const MAX_DEFERRED = 10_000;

/** The methods of a write-ahead log that a driver needs. */
export interface SharedLog {
  /**
   * Copies a record into the next batch, with the placeholder that is recovered if the disk loses
   * the record; an empty one stands for none. Returns the record's position in the shared log.
   */
  append(group: number, record: Uint8Array, placeholder?: Uint8Array): number;
  /** Writes the batch, unless another write is in flight. */
  flush(): void;
  /** Replaces all earlier records of a group. */
  checkpoint(group: number, records: Checkpoint<Uint8Array>): void;
}

/** The methods of a transport that a driver needs. */
export interface SharedTransport {
  /** @param isUrgent - The message may overtake others (K22). */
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
   * Returns what is recovered in place of a record that the disk has lost. Without it, a lost
   * record prevents the start.
   */
  readonly placeholderOf?: (record: V["Record"]) => V["Record"] | undefined;
  readonly log: SharedLog;
  readonly transport: SharedTransport;
  /** Sends a message to a node outside the cluster. Returns false if the receiver is a member. */
  readonly sendOutside?: (to: NodeId, message: V["Message"]) => boolean;
  readonly turn: Pick<Turn, "whenDrained" | "atEnd">;
  readonly onOutput: (value: V["Output"]) => void;
  readonly onNote: (note: V["Note"]) => void;
  /** Called when {@link Driver.fault} has changed. */
  readonly onFault?: () => void;
  /** Receives errors thrown by callbacks of requests. They are faults of the caller and do not end the process. */
  readonly onError: (error: unknown) => void;
  /** The process has thrown, and is stopped. */
  readonly onFatal: (error: unknown) => void;
  /** The response to requests that are pending when the driver stops: the outcome is unknown. */
  readonly stopped: V["Response"];
}

/** An effect that waits for the disk. */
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
  private readonly stall = new StallWatch();
  private readonly writer = new Writer();
  private readonly aside = new Writer();
  private readonly asked = new PendingMap<RequestId, (response: V["Response"]) => void>();
  private requests: RequestId = 0;
  private persisted: Position = 0;
  private durable: Position = 0;
  /** Positions in the shared log of records that are not durable yet. */
  private places: number[] = [];
  private readonly held = new HeldEffects<Held<V>>();
  private idleDue = false;
  private running = false;
  /** A step or a release of effects is running. Requests that it causes must wait for its end (K1, K4). */
  private busy = false;
  private draining = false;
  private readonly waiting: { readonly id: RequestId; readonly request: V["Request"] }[] = [];
  private stopped = false;
  /** Between {@link defer} and {@link start}, the messages that have arrived. Undefined at other times. */
  private early: { readonly from: NodeId; readonly message: V["Message"] }[] | undefined;
  private readonly idle = (): void => this.onIdle();
  private readonly flush = (): void => {
    if (this.places.length > 0) this.options.log.flush();
  };

  constructor(options: DriverOptions<V>) {
    this.options = options;
    this.self = options.self;
    this.timers = new Timers((timer) => this.step((process) => process.onTimer?.(this, timer)));
  }

  /** Why the process cannot serve clients although it runs; "" if it can. */
  get fault(): string {
    return this.stall.fault;
  }

  /** Recovers one record of the log. Call before {@link start}. */
  recover(record: V["Record"]): void {
    this.options.process.recover?.(record);
  }

  /** Announces that {@link start} will follow later. Until then requests and messages wait instead of failing. */
  defer(): void {
    if (!this.stopped) this.early ??= [];
  }

  /** @param self - The id of the process, if it was not known at the construction. */
  start(self: NodeId = this.self): void {
    if (this.stopped) return;
    // Messages that were sent to another id are not for this process.
    const early = self === this.self ? (this.early ?? []) : [];
    this.early = undefined;
    this.self = self;
    this.running = true;
    this.stall.start(
      () => this.places.length > 0,
      () => this.options.onFault?.(),
    );
    this.step((process) => process.onStart(this));
    for (const { from, message } of early) {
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
    this.stall.stop();
    this.held.clear();
    this.waiting.length = 0;
    this.early = undefined;
  }

  /** Ends all steps, effects and timers. */
  stop(): void {
    this.abandon();
    for (const id of this.asked.keys()) this.answer(id, this.options.stopped);
  }

  /** Sends a request to the process; `onResponse` is called once. Returns the request's id. */
  request(request: V["Request"], onResponse: (response: V["Response"]) => void): RequestId {
    const id = ++this.requests;
    const canWait = this.early !== undefined && this.waiting.length < MAX_DEFERRED;
    if (!this.running && !canWait) {
      onResponse(this.options.stopped);
      return id;
    }
    this.asked.set(id, onResponse);
    if (this.busy || canWait) this.waiting.push({ id, request });
    else this.ask(id, request);
    return id;
  }

  /** Drops the callback of a request whose caller has given up, since a process need never reply (K16). */
  forget(id: RequestId): void {
    this.asked.delete(id);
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

  /** @throws MalformedInput if bytes in the message cannot be decoded (K20). */
  receive(from: NodeId, message: V["Message"]): void {
    if (!this.running) {
      if (this.early !== undefined && this.early.length < MAX_DEFERRED)
        this.early.push({ from, message });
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

  /** The shared log is durable up to this position. */
  onDurable(place: number): void {
    const { places } = this;
    let count = 0;
    while (count < places.length && places[count]! <= place) count++;
    if (count === 0 || this.stopped) return;
    places.splice(0, count);
    this.durable += count;
    this.stall.progress();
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
    const { writer, aside, options } = this;
    writer.length = 0;
    aside.length = 0;
    options.records.write(writer, record);
    const placeholder = options.placeholderOf?.(record);
    if (placeholder !== undefined) options.records.write(aside, placeholder);
    this.places.push(options.log.append(options.group, writer.view(), aside.view()));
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
    this.busy = true;
    this.now = performance.now();
    if (this.idleDue) return;
    this.idleDue = true;
    this.options.turn.whenDrained(this.idle);
  }

  /** Ends a step and handles the requests that it has caused. */
  private end(): void {
    this.busy = false;
    const { waiting } = this;
    if (waiting.length === 0 || this.draining) return;
    this.draining = true;
    // Each request may cause others, which are added to the queue.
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
    // After the steps of all groups, so that their records share one write.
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

  private hold(
    kind: Held<V>["kind"],
    to: NodeId,
    request: RequestId,
    value: Held<V>["value"],
  ): void {
    // While the disk hangs, messages are dropped like those to a slow peer (K3).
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
    if (this.stopped || this.options.sendOutside?.(to, message) === true) return;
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
    const onResponse = this.asked.get(request);
    if (onResponse === undefined) return;
    this.asked.delete(request);
    try {
      onResponse(response);
    } catch (error) {
      this.options.onError(error);
    }
  }
}

/** Records that are encoded on demand. Each result is valid until the next one. */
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

  /** Also closes a source that was never read, so that it can release its resources. */
  return(): IteratorResult<Uint8Array> {
    this.records.return?.();
    return { done: true, value: undefined };
  }
}
