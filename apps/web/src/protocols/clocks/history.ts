/** Collects the events of a run for the space-time diagram, so that a server's events stay visible while it is down. */

import type { NodeId } from "@quorate/kernel";
import type { Spectator } from "@quorate/lab";
import { type Event, type EventId, isSame } from "@quorate/subjects/vector-clocks";

import type { Frame } from "../../play/frame.ts";
import { firstAfter } from "../../play/track.ts";

/**
 * A point in the diagram: an event, or a crash if `event` is undefined. The times in its fields may lie after the
 * moment on screen.
 */
export interface Point {
  /** The point's index among all points of the run. */
  readonly index: number;
  readonly node: NodeId;
  readonly event: Event | undefined;
  /** For a receive event, the event that sent the message. */
  readonly cause: Point | undefined;
  /** For a send event, when the message leaves and how long it travels. A lost message has no duration. */
  flight?: { readonly sentMs: number; readonly durationMs: number | undefined };
  receivedMs?: number;
  /** The time of the crash that erased this event, if one happened before the event was durable. */
  undoneMs?: number;
}

/** The diagram shows at most this many of the latest points. */
const SHOWN = 60;

export class History implements Spectator {
  private readonly points: Point[] = [];
  private readonly times: number[] = [];
  private simulation: { readonly now: number } = { now: 0 };

  /** Returns the latest points up to the frame's time, oldest first. */
  static of({ observer, atMs }: Frame): readonly Point[] {
    const { points, times } = observer as History; // Safe: this display created the observer.
    const end = firstAfter(times, atMs);
    return points.slice(Math.max(0, end - SHOWN), end);
  }

  opened(simulation: { readonly now: number }): void {
    this.simulation = simulation;
  }

  noted(node: NodeId, note: unknown): void {
    const event = note as Event; // Safe: these servers report nothing but events.
    const cause = event.type === "receive" ? this.pointOf(event.sent) : undefined;
    if (cause !== undefined) cause.receivedMs ??= this.simulation.now;
    this.add(node, event, cause);
  }

  sent(_from: NodeId, _to: NodeId, event: unknown, _: boolean, delays: readonly number[]): void {
    // The cast is safe because these servers use the send event itself as the message.
    this.pointOf(event as Event).flight = { sentMs: this.simulation.now, durationMs: delays[0] };
  }

  /**
   * Records a crash that lost `lost` disk records. Each event is one record, so that many of the node's latest events
   * are erased. Messages that were still waiting for the disk are lost too.
   */
  stopped(node: NodeId, _kept: number, lost: number): void {
    const { now } = this.simulation;
    const events = this.points.filter((point) => point.node === node && point.event !== undefined);
    for (const point of events.slice(events.length - lost)) point.undoneMs = now;
    for (const point of events) point.flight ??= { sentMs: now, durationMs: undefined };
    this.add(node, undefined, undefined);
  }

  private add(node: NodeId, event: Event | undefined, cause: Point | undefined): void {
    this.points.push({ index: this.points.length, node, event, cause });
    this.times.push(this.simulation.now);
  }

  private pointOf(id: EventId): Point {
    return this.points.findLast(({ event }) => event !== undefined && isSame(event, id))!;
  }
}
