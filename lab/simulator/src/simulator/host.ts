/** A simulated node: its process, the context that the process uses, and its disk, clock and timers. */

import {
  type Checkpoint,
  type Context,
  HeldEffects,
  type NodeId,
  type Position,
  type Process,
  type RequestId,
  synchronous,
  type Vocabulary,
} from "@quorate/kernel";

import type { Clock } from "./clock.ts";
import { Disk } from "./disk.ts";
import type { Kind, SimEvent } from "./sim-event.ts";
import { OUT } from "./queue.ts";
import { Recovery } from "./recovery.ts";
import type { Choices } from "./choices.ts";
import type { Observer } from "./observer.ts";
import type { SimulationOptions } from "./options.ts";

export type HostEvent<V extends Vocabulary, P extends Process<V>> = SimEvent<Host<V, P>>;

/** The methods of the simulation that a simulated node calls. */
interface Simulation<V extends Vocabulary, P extends Process<V>> {
  readonly now: number;
  readonly options: SimulationOptions<V, P>;
  readonly observer: Observer<V, P> | undefined;
  readonly choices: Choices;
  transmit(from: Host<V, P>, to: NodeId, honest: V["Message"], eager: boolean): void;
  answer(node: NodeId, request: RequestId, response: V["Response"]): void;
  frozen<T>(value: T): T;
  schedule(
    delay: number,
    kind: Kind,
    host: Host<V, P>,
    from: NodeId,
    payload: unknown,
    number: number,
  ): HostEvent<V, P>;
  reschedule(event: HostEvent<V, P>, delay: number): void;
  cancel(event: HostEvent<V, P>): void;
}

type Effect<V extends Vocabulary> =
  | { readonly type: "send"; readonly position: Position; readonly to: NodeId; readonly value: V["Message"] }
  | { readonly type: "reply"; readonly position: Position; readonly id: RequestId; readonly value: V["Response"] }
  | { readonly type: "output"; readonly position: Position; readonly value: V["Output"] }
  | {
      readonly type: "checkpoint";
      readonly records: Checkpoint<V["Record"]>;
      readonly position: Position;
      readonly value: readonly V["Record"][];
    };

export class Host<V extends Vocabulary, P extends Process<V>> implements Context<V> {
  readonly self: NodeId;
  /** The node's index in the cluster's list. */
  readonly index: number;
  /** Local time, constant within a step. */
  now = 0;
  process: P | undefined;
  /** Counts the node's starts. It is 1 during the first. */
  incarnation = 0;
  /** The software release that the node will run at its next start. */
  release = 0;
  paused = false;
  /** A step can use simulated processor time. The node is then busy until this time. */
  busyUntil = 0;
  readonly disk: Disk<V["Record"]>;
  readonly recovery: Recovery<V, P>;
  readonly clock: Clock;
  readonly timers: Map<V["Timer"], HostEvent<V, P>> = new Map();
  /** Events that were due while the node was paused. */
  backlog: HostEvent<V, P>[] = [];

  private workMs = 0;
  private readonly held: HeldEffects<Effect<V>> = new HeldEffects();
  private readonly simulation: Simulation<V, P>;

  constructor(self: NodeId, index: number, clock: Clock, simulation: Simulation<V, P>) {
    this.self = self;
    this.index = index;
    this.clock = clock;
    this.simulation = simulation;
    this.disk = new Disk(simulation.options.substitute ?? (() => undefined));
    this.recovery = new Recovery(this.disk, () => simulation.options.create(self, this.release));
  }

  // The methods of `Context`, which the process calls.

  send(to: NodeId, message: V["Message"]): void {
    const { disk } = this;
    if (disk.durable === disk.persisted) this.simulation.transmit(this, to, message, false);
    else this.held.hold({ type: "send", position: disk.persisted, to, value: message });
  }

  sendEagerly(to: NodeId, message: V["Message"]): void {
    this.simulation.transmit(this, to, message, true);
  }

  persist(record: V["Record"]): Position {
    const frozen = this.simulation.frozen(record);
    const position = this.disk.append(frozen);
    this.simulation.observer?.persisted?.(this.self, frozen, position);
    return position;
  }

  checkpoint(records: Checkpoint<V["Record"]>): void {
    const value = [...records].map((record) => this.simulation.frozen(record));
    if (this.simulation.choices.losesCheckpoint(this.index)) return;
    this.hold({ type: "checkpoint", position: this.disk.persisted, value, records });
  }

  setTimer(timer: V["Timer"], delayMs: number, jitterMs: number = 0): void {
    const jitter = jitterMs === 0 ? 0 : this.simulation.choices.jitter(this.index, timer, jitterMs);
    const delay = this.clock.lasts(delayMs + jitter);
    this.simulation.observer?.armed?.(this.self, timer, this.simulation.now + delay);
    const armed = this.timers.get(timer);
    // If the timer is already set, move its event instead of creating a new one. This is the common case, because most
    // timers are reset before they fire.
    if (armed !== undefined && armed.at !== OUT) return this.simulation.reschedule(armed, delay);
    if (armed !== undefined) this.simulation.cancel(armed);
    this.timers.set(timer, this.simulation.schedule(delay, "timer", this, this.self, timer, 0));
  }

  cancelTimer(timer: V["Timer"]): void {
    const armed = this.timers.get(timer);
    if (armed === undefined) return;
    this.simulation.cancel(armed);
    this.timers.delete(timer);
    this.simulation.observer?.armed?.(this.self, timer, Infinity);
  }

  reply(id: RequestId, response: V["Response"]): void {
    const { disk } = this;
    if (disk.durable === disk.persisted) this.simulation.answer(this.self, id, response);
    else this.held.hold({ type: "reply", position: disk.persisted, id, value: response });
  }

  replyEagerly(id: RequestId, response: V["Response"]): void {
    this.simulation.answer(this.self, id, response);
  }

  output(value: V["Output"]): void {
    this.hold({ type: "output", position: this.disk.persisted, value });
  }

  outputEagerly(value: V["Output"]): void {
    this.simulation.observer?.output?.(this.self, value);
  }

  note(observation: V["Note"]): void {
    this.simulation.observer?.noted?.(this.self, observation);
  }

  choose(count: number): number {
    return this.simulation.choices.choice(this.index, count);
  }

  // Events for the node.

  /** Calls the handler for an event. */
  handle(process: P, { kind, from, payload, number }: HostEvent<V, P>): void {
    switch (kind) {
      case "message":
        return synchronous(process.onMessage(this, from, payload), process, "onMessage");
      case "timer":
        this.timers.delete(payload as V["Timer"]);
        return synchronous(process.onTimer?.(this, payload as V["Timer"]), process, "onTimer");
      case "sync":
        this.disk.writing = false;
        this.simulation.observer?.durable?.(this.self, number);
        this.disk.durable = number;
        for (const effect of this.held.release(number)) this.perform(effect);
        return synchronous(process.onDurable?.(this, number), process, "onDurable");
      case "idle":
        return synchronous(process.onIdle?.(this), process, "onIdle");
      case "request":
        return synchronous(process.onRequest?.(this, number, payload), process, "onRequest");
      case "unreachable":
        return synchronous(process.onUnreachable?.(this, from), process, "onUnreachable");
    }
  }

  /** Called after a step. Keeps the node busy for the processor time that the step has used. */
  charge(process: P): void {
    const workMs = this.simulation.options.workMs?.(process) ?? 0;
    if (workMs > this.workMs) this.busyUntil = this.simulation.now + workMs - this.workMs;
    this.workMs = workMs;
  }

  /** Resets the node when it stops: drops the process, its timers and all effects that were waiting for the disk. */
  clear(): void {
    this.process = undefined;
    this.held.clear();
    for (const armed of this.timers.values()) this.simulation.cancel(armed);
    this.timers.clear();
    this.backlog = [];
    this.paused = false;
    this.busyUntil = 0;
    this.workMs = 0;
  }

  private hold(effect: Effect<V>): void {
    if (this.disk.durable === this.disk.persisted) this.perform(effect);
    else this.held.hold(effect);
  }

  private perform(effect: Effect<V>): void {
    switch (effect.type) {
      case "send":
        return this.simulation.transmit(this, effect.to, effect.value, false);
      case "reply":
        return this.simulation.answer(this.self, effect.id, effect.value);
      case "output":
        return this.simulation.observer?.output?.(this.self, effect.value);
      case "checkpoint":
        this.disk.replace(effect.value, effect.position);
        effect.records.completed?.();
        return this.simulation.observer?.checkpointed?.(this.self, effect.value);
    }
  }
}
