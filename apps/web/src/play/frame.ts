/**
 * A frame is one moment of a recorded run: the nodes' states, the cut links and the messages in flight at that virtual
 * time.
 */

import type { NodeId } from "@quorate/kernel";
import type { Finding, Settings, Spectator } from "@quorate/lab";

import { blocks, type Cuts } from "./cuts.ts";
import {
  type ArmedTimer,
  type Flight,
  type RunEvent,
  type NodeState,
  type RecordedOperation,
  type Recording,
} from "./recording.ts";
import { firstAfter } from "./track.ts";

/** A lost message stays on screen for this long after it was sent. */
const LOST_MS = 18;

export interface FrameNode<V> extends NodeState<V> {
  readonly id: NodeId;
  readonly timer: ArmedTimer | undefined;
}

/** A message in flight, and the fraction of its way that it has covered, from 0 to 1. */
export interface Travelling {
  readonly flight: Flight;
  readonly part: number;
}

export class Frame<V = unknown> {
  readonly atMs: number;
  readonly nodes: readonly FrameNode<V>[];
  private readonly recording: Recording<V>;

  constructor(recording: Recording<V>, atMs: number) {
    this.recording = recording;
    this.atMs = atMs;
    this.nodes = recording.nodes.map((id) => ({
      ...recording.states.get(id)!.at(atMs)!,
      id,
      timer: recording.timers.get(id)!.at(atMs),
    }));
  }

  /** Another moment of the same recording. */
  at(ms: number): Frame<V> {
    return new Frame(this.recording, ms);
  }

  /**
   * The observer that the protocol's display attached to the run. It has seen the whole recording, including events
   * after this moment.
   */
  get observer(): Spectator | undefined {
    return this.recording.observer;
  }

  get settings(): Settings {
    return this.recording.settings;
  }

  node(id: NodeId): FrameNode<V> {
    return this.nodes.find((node) => node.id === id)!;
  }

  /** Returns a node's states from `sinceMs` up to this moment, each with the time at which it began. */
  statesOf(id: NodeId, sinceMs: number): readonly { atMs: number; value: NodeState<V> }[] {
    return this.recording.states.get(id)!.between(sinceMs, this.atMs);
  }

  /** The nodes that run and are not paused. */
  get running(): readonly FrameNode<V>[] {
    return this.nodes.filter(({ view, isPaused }) => view !== undefined && !isPaused);
  }

  get cuts(): Cuts {
    return this.recording.cuts.at(this.atMs)!;
  }

  get hasCuts(): boolean {
    return this.cuts.length > 0;
  }

  isCut(from: NodeId, to: NodeId): boolean {
    return this.cuts.some((cut) => blocks(cut, from, to));
  }

  /** Whether messages pass in both directions. */
  isLinked(a: NodeId, b: NodeId): boolean {
    return !this.isCut(a, b) && !this.isCut(b, a);
  }

  /** Whether the node has links, and all of them are cut in both directions. */
  isIsolated(id: NodeId): boolean {
    const isCut = (other: NodeId): boolean => this.isCut(id, other) && this.isCut(other, id);
    return this.hasCuts && this.nodes.every((other) => other.id === id || isCut(other.id));
  }

  /** Names a node's worst fault in one word, or returns an empty string if the node is healthy. */
  faultOf(id: NodeId): string {
    const { view, isPaused, isStalled } = this.node(id);
    if (view === undefined) return "down";
    if (isPaused) return "paused";
    if (isStalled) return "stalled";
    return this.isIsolated(id) ? "isolated" : "";
  }

  /** Returns the running nodes that can exchange messages with `id` in both directions, including `id` itself. */
  reachedBy(id: NodeId): readonly FrameNode<V>[] {
    return this.running.filter((node) => this.isLinked(id, node.id));
  }

  get travelling(): readonly Travelling[] {
    const { atMs } = this;
    return this.flights(atMs - Math.max(LOST_MS, this.recording.longestFlightMs)).flatMap((flight) => {
      const duration = (flight.arrivesMs ?? flight.sentMs + LOST_MS) - flight.sentMs;
      const part = (atMs - flight.sentMs) / Math.max(1, duration);
      return part < 1 ? [{ flight, part }] : [];
    });
  }

  /** Returns the messages that were sent after `sinceMs`, up to this moment. */
  flights(sinceMs: number): readonly Flight[] {
    const { flights, sentTimes } = this.recording;
    return flights.slice(firstAfter(sentTimes, sinceMs), firstAfter(sentTimes, this.atMs));
  }

  /** All events up to this moment, the oldest first. */
  get events(): readonly RunEvent[] {
    return this.recording.events.filter(({ atMs }) => atMs <= this.atMs);
  }

  /** All client requests up to this moment. A request includes its response only if that has arrived by now. */
  get operations(): readonly RecordedOperation[] {
    const seen = this.recording.operations.filter(({ atMs }) => atMs <= this.atMs);
    return seen.map(({ atMs, node, text, response }) => {
      const isAnswered = response !== undefined && response.atMs <= this.atMs;
      return { atMs, node, text, response: isAnswered ? response : undefined };
    });
  }

  /** The run's invariant violation, if it has happened by this moment. */
  get finding(): Finding | undefined {
    const { finding } = this.recording;
    return finding !== undefined && finding.atMs <= this.atMs ? finding : undefined;
  }
}
