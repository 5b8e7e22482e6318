/**
 * One node of a transcript (a scripted test). Nothing happens on it by itself: the script fires its timers, advances
 * its clock, and can delay its disk writes.
 */

import {
  type Context,
  type Format,
  freeze,
  HeldEffects,
  invariant,
  type NodeId,
  type Position,
  type Process,
  refuseAsyncProcess,
  type RequestId,
  type Vocabulary,
} from "@quorate/kernel";

import { EFFECT } from "../notation.ts";
import type { Trace } from "./trace.ts";

/** An effect that waits for the disk. */
interface Held {
  readonly position: Position;
  readonly text: string;
  readonly release: () => void;
}

/** The functions of the cluster that a node needs. */
export interface NodeEnvironment<V extends Vocabulary, P extends Process<V>> {
  readonly format: Format<V, P>;
  readonly trace: Trace;
  transmit(from: NodeId, to: NodeId, message: V["Message"], eager: boolean): void;
}

export class TranscriptNode<V extends Vocabulary, P extends Process<V>> implements Context<V> {
  readonly self: NodeId;
  now = 0;
  process: P | undefined;

  /** Whether writes wait for the script's `sync` command. Otherwise they complete at the end of each step. */
  holding = false;
  /** Whether more input will follow, so that `onIdle` is not called until the script's `idle` command. */
  busy = false;
  /** Whether checkpoints are never completed. */
  losing = false;
  /** The results that the next calls of `choose` return. If the list is empty, `choose` returns 0. */
  choices: number[] = [];

  private checkpointed: readonly V["Record"][] = [];
  private records: V["Record"][] = [];
  private base: Position = 0;
  private persisted: Position = 0;
  private durable: Position = 0;
  private readonly held: HeldEffects<Held> = new HeldEffects();
  private readonly timers: Map<V["Timer"], number> = new Map();
  private readonly around: NodeEnvironment<V, P>;

  constructor(self: NodeId, around: NodeEnvironment<V, P>) {
    this.self = self;
    this.around = around;
  }

  // Start and crash.

  start(process: P): void {
    refuseAsyncProcess(process);
    const { trace, format } = this.around;
    for (const record of [...this.checkpointed, ...this.records]) {
      trace.effect(`recovers ${format.record(record)}`);
      process.recover?.(record);
    }
    this.process = process;
    process.onStart(this);
    this.settle();
  }

  /** Crashes the node, which loses its unsynced records and the effects that were waiting for them. */
  crash(): void {
    const { trace, format } = this.around;
    for (const record of this.records.slice(this.durable - this.base)) {
      trace.effect(`loses ${format.record(record)}`);
    }
    for (const { text } of this.held.clear()) trace.effect(`loses ${text}`);
    this.process = undefined;
    this.records.length = this.durable - this.base;
    this.persisted = this.durable;
    this.timers.clear();
  }

  wipe(): void {
    invariant(this.process === undefined, "only a stopped node is wiped");
    this.checkpointed = [];
    this.records = [];
    this.base = this.persisted = this.durable = 0;
  }

  /** Fires a timer, and advances the clock to its time. Returns false if the timer is not set. */
  fire(timer: V["Timer"]): boolean {
    const due = this.timers.get(timer);
    if (due === undefined) return false;
    this.now = Math.max(this.now, due);
    this.timers.delete(timer);
    return true;
  }

  get armed(): readonly V["Timer"][] {
    return [...this.timers.keys()];
  }

  /**
   * Finishes a step. It calls `onIdle` and completes the pending writes, unless the script has postponed these with
   * `busy` or `hold`.
   */
  settle(): void {
    if (!this.busy) this.process?.onIdle?.(this);
    while (!this.holding && this.durable < this.persisted) this.sync(Infinity);
  }

  get unsynced(): number {
    return this.persisted - this.durable;
  }

  /** Makes the first `count` pending records durable. */
  sync(count: number): void {
    this.durable = Math.min(this.persisted, this.durable + count);
    for (const { release } of this.held.release(this.durable)) release();
    this.process?.onDurable?.(this, this.durable);
    if (!this.busy) this.process?.onIdle?.(this);
  }

  // The methods of `Context`, which the process calls.

  send(to: NodeId, message: V["Message"]): void {
    const release = () => this.around.transmit(this.self, to, freeze(message), false);
    if (!this.waits) return release();
    const text = this.around.format.message(message);
    if (this.holding) this.around.trace.send("waits ", to, text, false);
    this.held.hold({ position: this.persisted, text: EFFECT.send(to, text, false), release });
  }

  sendEagerly(to: NodeId, message: V["Message"]): void {
    this.around.transmit(this.self, to, freeze(message), true);
  }

  persist(record: V["Record"]): Position {
    this.around.trace.effect(EFFECT.persist(this.around.format.record(record)));
    this.records.push(freeze(record));
    return ++this.persisted;
  }

  checkpoint(records: Iterable<V["Record"]>): void {
    const { trace, format } = this.around;
    const replacement = [...records].map((record) => freeze(record));
    for (const record of replacement) trace.effect(`checkpoint ${format.record(record)}`);
    if (this.losing) return trace.effect("the checkpoint is lost");
    const position = this.persisted;
    this.perform("checkpoint done", () => {
      this.records.splice(0, position - this.base);
      this.base = position;
      this.checkpointed = replacement;
    });
  }

  setTimer(timer: V["Timer"], delayMs: number, jitterMs: number = 0): void {
    this.timers.set(timer, this.now + delayMs);
    const range = jitterMs === 0 ? `${delayMs}` : `${delayMs}..${delayMs + jitterMs}`;
    this.around.trace.effect(`timer ${timer} in ${range}`);
  }

  cancelTimer(timer: V["Timer"]): void {
    if (this.timers.delete(timer)) this.around.trace.effect(`timer ${timer} off`);
  }

  reply(request: RequestId, response: V["Response"]): void {
    this.perform(EFFECT.reply(`${request}: ${this.around.format.response(response)}`), () => {});
  }

  replyEagerly(request: RequestId, response: V["Response"]): void {
    const text = `${request}: ${this.around.format.response(response)}`;
    this.around.trace.effect(EFFECT.reply(text, true));
  }

  output(value: V["Output"]): void {
    this.perform(EFFECT.output(this.around.format.output(value)), () => {});
  }

  outputEagerly(value: V["Output"]): void {
    this.around.trace.effect(EFFECT.output(this.around.format.output(value), true));
  }

  note(observation: V["Note"]): void {
    this.around.trace.effect(EFFECT.note(this.around.format.note(observation)));
  }

  choose(count: number): number {
    const choice = this.choices.shift() ?? 0;
    invariant(choice < count, "a script selects an existing option");
    this.around.trace.effect(`choose ${choice} of ${count}`);
    return choice;
  }

  private get waits(): boolean {
    return this.durable < this.persisted;
  }

  /**
   * Performs an effect once all earlier records are durable, and prints `text` at that time. If the script is holding
   * back disk writes, it also prints now that the effect is waiting.
   */
  private perform(text: string, release: () => void): void {
    const printed = () => {
      this.around.trace.effect(text);
      release();
    };
    if (!this.waits) return printed();
    if (this.holding) this.around.trace.effect(`waits ${text}`);
    this.held.hold({ position: this.persisted, text, release: printed });
  }
}
