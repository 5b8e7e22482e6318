/** The events of a run, for the space-time diagram. Those of a server remain while it is down. */

import type { NodeId } from "@quorate/kernel";
import type { Spectator } from "@quorate/lab";
import { type Event, type EventId, isSame } from "@quorate/specs/vector-clocks";

import type { Frame } from "../../play/frame.ts";
import { firstAfter } from "../../play/track.ts";

/** An event, or else a crash. Its times may be later than the shown moment. */
export interface Point {
  /** Its place in the history. */
  readonly index: number;
  readonly node: NodeId;
  readonly event: Event | undefined;
  /** Of a receipt: the sending of its message. */
  readonly cause: Point | undefined;
  /** Of a sending: when the message leaves, and how long it travels. A lost one has no duration. */
  flight?: { readonly sentMs: number; readonly durationMs: number | undefined };
  receivedMs?: number;
  /** When a crash has lost the event, which was not durable yet. */
  undoneMs?: number;
}

/** The diagram has so many points at most. */
const SHOWN = 60;

export class History implements Spectator {
  private readonly points: Point[] = [];
  private readonly times: number[] = [];
  private simulation: { readonly now: number } = { now: 0 };

  /** The last points up to a moment, the oldest first. */
  static of({ chronicle, atMs }: Frame): readonly Point[] {
    const { points, times } = chronicle as History; // The display has created it.
    const end = firstAfter(times, atMs);
    return points.slice(Math.max(0, end - SHOWN), end);
  }

  opened(simulation: { readonly now: number }): void {
    this.simulation = simulation;
  }

  noted(node: NodeId, note: unknown): void {
    const event = note as Event; // Servers have no other notes.
    const cause = event.type === "receive" ? this.pointOf(event.sent) : undefined;
    if (cause !== undefined) cause.receivedMs ??= this.simulation.now;
    this.add(node, event, cause);
  }

  sent(_from: NodeId, _to: NodeId, event: unknown, _: boolean, delays: readonly number[]): void {
    // A message is the event that sent it.
    this.pointOf(event as Event).flight = { sentMs: this.simulation.now, durationMs: delays[0] };
  }

  /** Each event is one record. Messages that wait for the disk are lost. */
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
