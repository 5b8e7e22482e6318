/** Lets one process, the "whole", embed a smaller process, the "part", and translate its effects. */

import type { Context, NodeId, Position, RequestId, Vocabulary } from "./process.ts";

/**
 * Converts the messages, timers, records and notes of an embedded process (the "part") into those of the outer process
 * (the "whole").
 *
 * The outer process must implement this with methods, not with closures in fields. Simulators copy processes, and a
 * copied closure would still refer to the original process.
 */
export interface Embedding<Whole extends Vocabulary, Part extends Vocabulary> {
  message(message: Part["Message"]): Whole["Message"];
  timer(timer: Part["Timer"]): Whole["Timer"];
  record(record: Part["Record"]): Whole["Record"];
  /**
   * Receives an output of the embedded process. Outputs and responses reach the outer process at once, without waiting
   * for the disk.
   */
  output(ctx: Context<Whole>, value: Part["Output"]): void;
  reply(ctx: Context<Whole>, id: RequestId, response: Part["Response"]): void;
  note(observation: Part["Note"]): Whole["Note"];
  /**
   * Called when the embedded process offers a checkpoint. The outer process adds its own records, and offers the
   * combined checkpoint to the driver.
   */
  checkpoint(ctx: Context<Whole>, records: Iterable<Part["Record"]>): void;
}

/**
 * The context that an outer process hands to the process that it embeds. It is valid only as long as the outer context.
 * @example
 * const below = (ctx, wrapping) => new Embedded(ctx, wrapping); // a new one for each step
 */
export class Embedded<Whole extends Vocabulary, Part extends Vocabulary> implements Context<Part> {
  private readonly ctx: Context<Whole>;
  private readonly how: Embedding<Whole, Part>;

  constructor(ctx: Context<Whole>, how: Embedding<Whole, Part>) {
    this.ctx = ctx;
    this.how = how;
  }

  get self(): NodeId {
    return this.ctx.self;
  }

  get now(): number {
    return this.ctx.now;
  }

  send(to: NodeId, message: Part["Message"]): void {
    this.ctx.send(to, this.how.message(message));
  }

  sendEagerly(to: NodeId, message: Part["Message"]): void {
    this.ctx.sendEagerly(to, this.how.message(message));
  }

  persist(record: Part["Record"]): Position {
    return this.ctx.persist(this.how.record(record));
  }

  setTimer(timer: Part["Timer"], delayMs: number, jitterMs?: number): void {
    this.ctx.setTimer(this.how.timer(timer), delayMs, jitterMs);
  }

  cancelTimer(timer: Part["Timer"]): void {
    this.ctx.cancelTimer(this.how.timer(timer));
  }

  checkpoint(records: Iterable<Part["Record"]>): void {
    this.how.checkpoint(this.ctx, records);
  }

  reply(id: RequestId, response: Part["Response"]): void {
    this.how.reply(this.ctx, id, response);
  }

  /**
   * Does the same as `reply`, because responses of an embedded process always reach the outer process without waiting
   * for the disk (K8).
   */
  replyEagerly(id: RequestId, response: Part["Response"]): void {
    this.how.reply(this.ctx, id, response);
  }

  output(value: Part["Output"]): void {
    this.how.output(this.ctx, value);
  }

  outputEagerly(value: Part["Output"]): void {
    this.how.output(this.ctx, value);
  }

  note(observation: Part["Note"]): void {
    this.ctx.note(this.how.note(observation));
  }

  choose(count: number): number {
    return this.ctx.choose(count);
  }
}
