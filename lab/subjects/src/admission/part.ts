/**
 * Drives one of the processes of a simulated node. The kernel's `Embedded` would not do, because each process has a
 * name of its own here, and its outputs must wait for the disk before the host acts on them.
 */

import {
  type Context,
  HeldEffects,
  type NodeId,
  type Position,
  type Process,
  type RequestId,
  type Vocabulary,
} from "@quorate/kernel";

/** What a process's effects do, once they no longer wait. */
export type Effects<V extends Vocabulary> = Pick<
  Context<V>,
  "send" | "persist" | "setTimer" | "cancelTimer" | "reply" | "output" | "choose"
> & { now(): number };

export class Part<V extends Vocabulary> implements Context<V> {
  readonly self: NodeId;
  readonly process: Process<V>;
  private readonly effects: Effects<V>;
  private readonly held: HeldEffects<{ readonly position: Position; perform(): void }> = new HeldEffects();
  private persisted: Position = 0;
  private durable: Position = 0;

  constructor(self: NodeId, process: Process<V>, effects: Effects<V>) {
    this.self = self;
    this.process = process;
    this.effects = effects;
  }

  /** Call this when the node's records are durable up to `position`. */
  onDurable(position: Position): void {
    if (this.durable === this.persisted) return;
    this.durable = Math.min(position, this.persisted);
    for (const effect of this.held.release(position)) effect.perform();
    this.process.onDurable?.(this, this.durable);
  }

  get now(): number {
    return this.effects.now();
  }

  send(to: NodeId, message: V["Message"]): void {
    this.whenDurable(() => this.sendEagerly(to, message));
  }

  sendEagerly(to: NodeId, message: V["Message"]): void {
    this.effects.send(to, message);
  }

  reply(id: RequestId, response: V["Response"]): void {
    this.whenDurable(() => this.replyEagerly(id, response));
  }

  replyEagerly(id: RequestId, response: V["Response"]): void {
    this.effects.reply(id, response);
  }

  output(value: V["Output"]): void {
    this.whenDurable(() => this.outputEagerly(value));
  }

  outputEagerly(value: V["Output"]): void {
    this.effects.output(value);
  }

  persist(record: V["Record"]): Position {
    return (this.persisted = this.effects.persist(record));
  }

  setTimer(timer: V["Timer"], delayMs: number, jitterMs?: number): void {
    this.effects.setTimer(timer, delayMs, jitterMs);
  }

  cancelTimer(timer: V["Timer"]): void {
    this.effects.cancelTimer(timer);
  }

  choose(count: number): number {
    return this.effects.choose(count);
  }

  checkpoint(): void {}

  note(): void {}

  private whenDurable(perform: () => void): void {
    if (this.durable === this.persisted) perform();
    else this.held.hold({ position: this.persisted, perform });
  }
}
