/**
 * The model checker's driver for a single node. It runs one step of a process and returns all effects as data.
 *
 * A disk is represented by the process that would be recovered from it: {@link NodeState.image} is the process after
 * `recover` has been called with all durable records. So two disks are equal if they recover to the same state,
 * whatever their records are (K13, K19).
 */

import {
  AsyncCallbackError,
  type Context,
  copy,
  freeze,
  invariant,
  InvariantViolation,
  isError,
  type NodeId,
  type Position,
  type Process,
  refuseAsyncProcess,
  type RequestId,
  synchronous,
  unreachable,
  type Vocabulary,
} from "@quorate/kernel";

import { isSame } from "./interning.ts";
import type { Disk } from "./model.ts";
import type { Envelope } from "./action.ts";

/** A request, response, output or note of a node. */
type VisibleEvent<V extends Vocabulary> =
  | { readonly type: "request"; readonly id: RequestId; readonly request: V["Request"] }
  | { readonly type: "reply"; readonly id: RequestId; readonly response: V["Response"] }
  | { readonly type: "output"; readonly value: V["Output"] }
  | { readonly type: "note"; readonly note: V["Note"] };

type Effect<V extends Vocabulary> =
  | { readonly type: "send"; readonly envelope: Envelope<V> }
  | Extract<VisibleEvent<V>, { readonly type: "reply" | "output" }>;

/** An effect that waits for the disk (K4). */
export interface Held<V extends Vocabulary> {
  /** The effect is released once this many of the node's pending records have become durable. */
  readonly behind: number;
  readonly effect: Effect<V>;
}

/** The state of a node between steps. Immutable. */
export interface NodeState<V extends Vocabulary, P> {
  /** The running process, or `undefined` while the node is down. */
  readonly process: P | undefined;
  readonly image: P;
  /** Names of the timers that are set. */
  readonly timers: readonly V["Timer"][];
  /** Records that are not durable yet. */
  readonly pending: readonly V["Record"][];
  readonly held: readonly Held<V>[];
  /** Log position of the process's latest record. Positions are counted from the process's last start. */
  readonly position: Position;
}

export type NodeEvent<V extends Vocabulary> =
  | { readonly type: "deliver"; readonly from: NodeId; readonly message: V["Message"] }
  | { readonly type: "timeout"; readonly timer: V["Timer"] }
  | { readonly type: "ask"; readonly id: RequestId; readonly request: V["Request"] }
  /** The first `count` pending records become durable. */
  | { readonly type: "sync"; readonly count: number }
  /** The node crashes after the first `kept` pending records have become durable. */
  | { readonly type: "crash"; readonly kept: number }
  | { readonly type: "start" }
  | { readonly type: "hint"; readonly peer: NodeId };

export interface StepResult<V extends Vocabulary, P> {
  readonly state: NodeState<V, P>;
  readonly sent: readonly Envelope<V>[];
  readonly visible: readonly VisibleEvent<V>[];
  /** The timers that this step has set. Only a driver that keeps a clock needs them. */
  readonly armed: readonly Armed<V>[];
  /** The value that each call of `ctx.choose` returned. `options` has the number of alternatives of each call. */
  readonly taken: readonly number[];
  readonly options: readonly number[];
  /** The message of the assertion that failed, if any. A failed assertion stops the process (K18). */
  readonly failure: string | undefined;
}

interface Armed<V extends Vocabulary> {
  readonly timer: V["Timer"];
  readonly delayMs: number;
  readonly jitterMs: number;
}

export interface StepSettings {
  readonly disk: (node: NodeId) => Disk;
  /** Whether a crash and the start that follows it are one step. */
  readonly restartsAtOnce: boolean;
  /** Whether a message that waits for the disk is dropped if an equal message is already waiting. */
  readonly mergesMessages: boolean;
}

/** The state of a node that was never started. */
export function blank<V extends Vocabulary, P extends object>(image: P): NodeState<V, P> {
  refuseAsyncProcess(image);
  return { process: undefined, image, timers: [], pending: [], held: [], position: 0 };
}

/**
 * Runs one step of a node. If an assertion in the process fails, the process stops and {@link StepResult.failure} has
 * the message.
 */
export function runStep<V extends Vocabulary, P extends Process<V>>(
  settings: StepSettings,
  node: NodeId,
  before: NodeState<V, P>,
  event: NodeEvent<V>,
  now: number,
  script: readonly number[],
): StepResult<V, P> {
  const step = new Step<V, P>(settings, node, before, now, script);
  let failure: string | undefined;
  try {
    step.run(event);
  } catch (error) {
    if (!isError(error) || error instanceof AsyncCallbackError) throw error;
    failure = error instanceof InvariantViolation ? error.message : `${error.name}: ${error.message}`;
  }
  return step.result(failure);
}

/**
 * The context of one step, which collects the process's effects. Calls of `choose` return the values in `script`, in
 * order.
 */
class Step<V extends Vocabulary, P extends Process<V>> implements Context<V> {
  readonly self: NodeId;
  readonly now: number;
  private readonly settings: StepSettings;
  private readonly script: readonly number[];
  private process: P | undefined;
  private image: P;
  private readonly timers: Set<V["Timer"]>;
  private pending: V["Record"][];
  private held: Held<V>[];
  private position: Position;
  private readonly sent: Envelope<V>[] = [];
  private readonly visible: VisibleEvent<V>[] = [];
  private readonly armed: Armed<V>[] = [];
  private readonly taken: number[] = [];
  private readonly options: number[] = [];

  constructor(settings: StepSettings, self: NodeId, before: NodeState<V, P>, now: number, script: readonly number[]) {
    this.settings = settings;
    this.self = self;
    this.now = now;
    this.script = script;
    this.process = before.process;
    this.image = before.image;
    this.timers = new Set(before.timers);
    this.pending = [...before.pending];
    this.held = [...before.held];
    this.position = before.position;
  }

  run(event: NodeEvent<V>): void {
    switch (event.type) {
      case "crash":
        this.crash(event.kept);
        if (!this.settings.restartsAtOnce) return;
        this.start();
        break;
      case "start":
        this.start();
        break;
      default: {
        const process = copy(this.live);
        this.process = process;
        this.handle(process, event);
      }
    }
    this.drain();
    synchronous(this.live.onIdle?.(this), this.live, "onIdle");
    this.drain();
  }

  private get live(): P {
    invariant(this.process !== undefined, "only a running node takes steps");
    return this.process;
  }

  private handle(process: P, event: Exclude<NodeEvent<V>, { readonly type: "crash" | "start" }>): void {
    switch (event.type) {
      case "deliver":
        return synchronous(process.onMessage(this, event.from, event.message), process, "onMessage");
      case "timeout":
        this.timers.delete(event.timer);
        return synchronous(process.onTimer?.(this, event.timer), process, "onTimer");
      case "ask":
        this.visible.push({ type: "request", id: event.id, request: event.request });
        return synchronous(process.onRequest?.(this, event.id, event.request), process, "onRequest");
      case "sync":
        return this.sync(event.count);
      case "hint":
        return synchronous(process.onUnreachable?.(this, event.peer), process, "onUnreachable");
      default:
        return unreachable(event);
    }
  }

  private start(): void {
    invariant(this.process === undefined, "a node must be down before it starts");
    this.process = copy(this.image);
    synchronous(this.process.onStart(this), this.process, "onStart");
  }

  private crash(kept: number): void {
    this.write(kept);
    this.process = undefined;
    this.timers.clear();
    this.pending = [];
    this.held = [];
    this.position = 0;
  }

  /** If the model's disk is `instant`, makes all pending records durable at the end of the step. */
  private drain(): void {
    if (this.settings.disk(this.self) !== "instant") return;
    while (this.pending.length > 0) this.sync(this.pending.length);
  }

  /** Makes records durable, releases the effects that waited for them, and then calls `onDurable` (K4). */
  private sync(count: number): void {
    this.write(count);
    const still: Held<V>[] = [];
    for (const { behind, effect } of this.held) {
      if (behind <= count) this.perform(effect);
      else still.push({ behind: behind - count, effect });
    }
    this.held = still;
    synchronous(this.live.onDurable?.(this, this.position - this.pending.length), this.live, "onDurable");
  }

  private write(count: number): void {
    if (count === 0) return;
    invariant(count <= this.pending.length, "only pending records become durable");
    const image = copy(this.image);
    for (const record of this.pending.slice(0, count)) synchronous(image.recover?.(record), image, "recover");
    this.image = image;
    this.pending = this.pending.slice(count);
  }

  private hold(effect: Effect<V>): void {
    if (this.pending.length === 0) return this.perform(effect);
    const merges = this.settings.mergesMessages && effect.type === "send";
    if (merges && this.held.some((other) => isSame(other.effect, effect))) return;
    this.held.push({ behind: this.pending.length, effect });
  }

  private perform(effect: Effect<V>): void {
    if (effect.type === "send") this.sent.push(effect.envelope);
    else this.visible.push(effect);
  }

  // Effects of the process.

  send(to: NodeId, message: V["Message"]): void {
    this.hold({ type: "send", envelope: freeze({ from: this.self, to, message }) });
  }

  sendEagerly(to: NodeId, message: V["Message"]): void {
    this.sent.push(freeze({ from: this.self, to, message }));
  }

  persist(record: V["Record"]): Position {
    this.pending.push(freeze(record));
    return ++this.position;
  }

  checkpoint(): void {
    // The model checker ignores checkpoints. That is allowed, because a driver may never complete one (K7).
  }

  setTimer(timer: V["Timer"], delayMs: number, jitterMs = 0): void {
    this.timers.add(timer);
    this.armed.push({ timer, delayMs, jitterMs });
  }

  cancelTimer(timer: V["Timer"]): void {
    this.timers.delete(timer);
  }

  reply(id: RequestId, response: V["Response"]): void {
    this.hold({ type: "reply", id, response: freeze(response) });
  }

  replyEagerly(id: RequestId, response: V["Response"]): void {
    this.visible.push({ type: "reply", id, response: freeze(response) });
  }

  output(value: V["Output"]): void {
    this.hold({ type: "output", value: freeze(value) });
  }

  outputEagerly(value: V["Output"]): void {
    this.visible.push({ type: "output", value: freeze(value) });
  }

  note(observation: V["Note"]): void {
    this.visible.push({ type: "note", note: freeze(observation) });
  }

  choose(count: number): number {
    invariant(count >= 1, "K9: there is at least one option");
    const choice = this.script[this.taken.length] ?? 0;
    this.taken.push(choice);
    this.options.push(count);
    return choice;
  }

  result(failure: string | undefined): StepResult<V, P> {
    const { sent, visible, armed, taken, options } = this;
    const state = {
      process: this.process,
      image: this.image,
      timers: [...this.timers],
      pending: this.pending,
      held: this.held,
      position: this.position,
    };
    return { state, sent, visible, armed, taken, options, failure };
  }
}
