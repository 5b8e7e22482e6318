/**
 * Counts the messages and writes that one operation causes. It follows the simulator's chain of causes from the
 * operation's first step. Heartbeats and other periodic work start from timers instead, so they are not counted.
 */

import type { NodeId, Process, Vocabulary } from "@quorate/kernel";
import type { Observer } from "@quorate/lab";

import type { ProtocolAdapter } from "./trial.ts";

/** The length of a causal chain, as the numbers of messages and disk writes that follow one another in it. */
export interface Delays {
  readonly messages: number;
  readonly writes: number;
}

const NONE: Delays = { messages: 0, writes: 0 };

export class Consequences<V extends Vocabulary, P extends Process<V>> implements Observer<V, P> {
  messages = 0;
  bytes = 0;
  writes = 0;
  /**
   * The message and disk delays on the path from the operation's beginning to its end. It is `undefined` until the
   * operation ends.
   */
  delays: Delays | undefined;
  private readonly adapter: ProtocolAdapter<V, P>;
  /**
   * The simulator steps that the measured operation has caused, by step number. Each maps to the message and disk
   * delays between the operation's start and that step.
   */
  private readonly reached: Map<number, Delays> = new Map();
  private step = 0;
  private current: Delays | undefined;
  private isAwaited = false;
  /**
   * The diagnostic event (note) that marked the operation's beginning. It is only set for operations that do not begin
   * with a request.
   */
  private first: V["Note"] | undefined;

  constructor(adapter: ProtocolAdapter<V, P>) {
    this.adapter = adapter;
  }

  /** Starts counting at the next operation that begins. */
  awaitNext(): void {
    this.isAwaited = true;
  }

  /**
   * Records that the current step sends the response to the measured operation. This ends the operation, except for a
   * broadcast, which ends when it reaches the last node.
   */
  succeeded(): void {
    if (this.adapter.isBroadcast !== true) this.end();
  }

  steps(_node: NodeId, kind: string, _from: NodeId, _payload: unknown, cause: number): void {
    this.step++;
    this.current = undefined;
    const before = this.reached.get(cause);
    if (kind === "request" && this.adapter.begins === undefined) this.begin();
    else if (before !== undefined && kind !== "timer") {
      if (kind === "sync") this.writes++;
      const messages = before.messages + (kind === "message" ? 1 : 0);
      this.enter({ messages, writes: before.writes + (kind === "sync" ? 1 : 0) });
    }
  }

  noted(_node: NodeId, note: V["Note"]): void {
    if (!this.isAwaited || this.adapter.begins?.(note) !== true) return;
    this.first = note;
    this.begin();
  }

  output(_node: NodeId, output: V["Output"]): void {
    const { adapter, first } = this;
    if (adapter.isBroadcast === true && adapter.arrives!(output, first)) this.end();
  }

  sent(_from: NodeId, _to: NodeId, message: V["Message"]): void {
    if (this.current === undefined) return;
    this.messages++;
    this.bytes += this.adapter.sizeOf?.(message) ?? 0;
  }

  private begin(): void {
    if (!this.isAwaited) return;
    this.isAwaited = false;
    this.enter(NONE);
  }

  private end(): void {
    if (this.current !== undefined) this.delays = this.current;
  }

  private enter(delays: Delays): void {
    this.current = delays;
    this.reached.set(this.step, delays);
  }
}
