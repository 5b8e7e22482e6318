/** Scheduled events of nodes, which can be cancelled. */

import type { NodeId } from "@quorate/kernel";

import { OUT, type Queued } from "./queue.ts";

export type Kind = "message" | "timer" | "sync" | "idle" | "request" | "unreachable";

export class SimEvent<Host> implements Queued<SimEvent<Host>> {
  at: number = OUT;
  previous: SimEvent<Host> | undefined;
  next: SimEvent<Host> | undefined;
  /** The time at which the event is due. It changes if the node is paused or the timer is set again. */
  time: number;
  order: number;
  readonly kind: Kind;
  readonly host: Host;
  /** The sender of the message, or the unreachable node. */
  readonly from: NodeId;
  readonly payload: unknown;
  /**
   * A number whose meaning depends on the event's kind: a request's id, a write's log position, or the index of a
   * message's sender.
   */
  readonly number: number;
  /**
   * Which start of the node this event belongs to, counted from 1. It is 0 for a message, because a message may also
   * arrive after a restart.
   */
  readonly incarnation: number;
  /** The number of the step that caused this event. */
  cause: number;
  /** Whether the message counts towards the capacity of its link. */
  onLink = false;

  constructor(
    time: number,
    order: number,
    kind: Kind,
    host: Host,
    from: NodeId,
    payload: unknown,
    number: number,
    incarnation: number,
    cause: number,
  ) {
    this.time = time;
    this.order = order;
    this.kind = kind;
    this.host = host;
    this.from = from;
    this.payload = payload;
    this.number = number;
    this.incarnation = incarnation;
    this.cause = cause;
  }
}
