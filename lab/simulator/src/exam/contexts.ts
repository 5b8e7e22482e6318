/**
 * A context that forwards every call to the real context. A planted bug overrides one method, for example to send a
 * message without waiting for the disk.
 */

import type { Context, NodeId, Position, RequestId, Vocabulary } from "@quorate/kernel";

export class ForwardingContext<V extends Vocabulary> implements Context<V> {
  protected readonly ctx: Context<V>;

  constructor(ctx: Context<V>) {
    this.ctx = ctx;
  }

  get self(): NodeId {
    return this.ctx.self;
  }

  get now(): number {
    return this.ctx.now;
  }

  send(to: NodeId, message: V["Message"]): void {
    this.ctx.send(to, message);
  }

  sendEagerly(to: NodeId, message: V["Message"]): void {
    this.ctx.sendEagerly(to, message);
  }

  persist(record: V["Record"]): Position {
    return this.ctx.persist(record);
  }

  checkpoint(records: Iterable<V["Record"]>): void {
    this.ctx.checkpoint(records);
  }

  setTimer(timer: V["Timer"], delayMs: number, jitterMs?: number): void {
    this.ctx.setTimer(timer, delayMs, jitterMs);
  }

  cancelTimer(timer: V["Timer"]): void {
    this.ctx.cancelTimer(timer);
  }

  reply(request: RequestId, response: V["Response"]): void {
    this.ctx.reply(request, response);
  }

  replyEagerly(request: RequestId, response: V["Response"]): void {
    this.ctx.replyEagerly(request, response);
  }

  output(value: V["Output"]): void {
    this.ctx.output(value);
  }

  outputEagerly(value: V["Output"]): void {
    this.ctx.outputEagerly(value);
  }

  note(observation: V["Note"]): void {
    this.ctx.note(observation);
  }

  choose(count: number): number {
    return this.ctx.choose(count);
  }
}

/**
 * A context that sends messages without waiting for the disk. It does so for the given message types, or for all
 * messages if none are given.
 */
export class EagerSends<V extends Vocabulary> extends ForwardingContext<V> {
  private readonly kinds: readonly string[];

  constructor(ctx: Context<V>, ...kinds: readonly string[]) {
    super(ctx);
    this.kinds = kinds;
  }

  override send(to: NodeId, message: V["Message"]): void {
    const { type } = message as { readonly type?: string }; // Messages have a `type` if they are objects.
    if (this.kinds.length > 0 && !this.kinds.includes(type ?? "")) this.ctx.send(to, message);
    else this.ctx.sendEagerly(to, message);
  }
}
