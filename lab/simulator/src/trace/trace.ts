/**
 * Records the events of a run with their causes, as plain JSON. The text format and other tools build on it. A trace
 * file has one event per line.
 */

import type { Format, NodeId, Process, Vocabulary } from "@quorate/kernel";

import { type Action, actionText } from "../run/action.ts";
import type { Spectator } from "../run/play.ts";
import { RunError } from "../run/run.ts";
import type { Kind } from "../simulator/sim-event.ts";

/** An effect of a step. */
export type Effect =
  /**
   * A sent message. `delays` has the delay of each copy that will arrive, and is empty if the message is lost. A copy
   * arrives later than that if its link is blocked.
   */
  | {
      readonly type: "send";
      readonly to: NodeId;
      readonly text: string;
      readonly eager: boolean;
      readonly delays: readonly number[];
    }
  | { readonly type: "persist" | "note" | "output" | "reply"; readonly text: string };

export interface TraceEvent {
  /**
   * The step's number. An injected fault or other external action is not a step, and gets the number of the step before
   * it.
   */
  readonly step: number;
  readonly atMs: number;
  /** The node that takes the step; undefined if the event concerns the network or several nodes. */
  readonly node?: NodeId;
  /**
   * An `action` is an injected fault. A `log` is free text about a node, such as a line that an application has logged.
   */
  readonly kind: Kind | "start" | "stop" | "action" | "log";
  /** The step that sent the message, set the timer or started the write. */
  readonly cause?: number;
  /** The sender of a message, or the unreachable node. */
  readonly from?: NodeId;
  /** The message, timer or request that caused the step, as text. */
  readonly text: string;
  readonly effects: readonly Effect[];
  /** The node's state after the step, if it has changed. */
  readonly state?: string;
}

/** Maximum number of events, since a trace is kept in memory with about a kilobyte per event. */
const TRACED = 500_000;

/**
 * Records a trace. Pass it to `play` as the spectator. Runs are deterministic, so you can trace an earlier run by
 * repeating it.
 */
export class Tracer implements Spectator {
  readonly events: TraceEvent[] = [];
  private readonly format: Format<Vocabulary, Process<Vocabulary>>;
  private readonly states: Map<NodeId, string> = new Map();
  private effects: Effect[] = [];
  private current: Omit<TraceEvent, "effects"> | undefined;
  private simulation: { readonly now: number; readonly steps: number } = { now: 0, steps: 0 };

  private readonly most: number;

  /** @param most - Maximum number of events; a longer run causes an error. */
  constructor(format: Format<Vocabulary, Process<Vocabulary>>, most: number = TRACED) {
    this.format = format;
    this.most = most;
  }

  opened(simulation: { readonly now: number; readonly steps: number }): void {
    this.simulation = simulation;
  }

  steps(node: NodeId, kind: Kind | "start", from: NodeId, payload: unknown, cause: number): void {
    this.flush();
    const { now, steps } = this.simulation;
    const about = kind === "message" || kind === "unreachable" ? { from } : {};
    const text = this.describe(kind, payload);
    this.current = { step: steps, atMs: now, node, kind, cause, ...about, text };
  }

  private describe(kind: Kind | "start", payload: unknown): string {
    switch (kind) {
      case "message":
        return this.format.message(payload);
      case "timer":
        return String(payload);
      case "request":
        return this.format.request(payload);
      default:
        return "";
    }
  }

  stepped(node: NodeId, process: Process<Vocabulary>): void {
    const state = this.format.state(process);
    const changed = this.states.get(node) !== state;
    this.states.set(node, state);
    this.flush(changed ? state : undefined);
  }

  stopped(node: NodeId, kept: number): void {
    this.flush();
    this.states.delete(node);
    const { now, steps } = this.simulation;
    const text = kept === 0 ? "" : `${kept} unsynced records survive`;
    this.add({ step: steps, atMs: now, node, kind: "stop", text, effects: [] });
  }

  acted(action: Action): void {
    this.flush();
    if (action.type === "ask") return; // The request is recorded when the node receives it.
    const { now, steps } = this.simulation;
    const node = "node" in action ? { node: action.node } : {};
    const text = actionText(action);
    this.add({ step: steps, atMs: now, kind: "action", ...node, text, effects: [] });
  }

  sent(_from: NodeId, to: NodeId, message: unknown, eager: boolean, delays: readonly number[]): void {
    this.effects.push({ type: "send", to, text: this.format.message(message), eager, delays });
  }

  persisted(_node: NodeId, record: unknown): void {
    this.effects.push({ type: "persist", text: this.format.record(record) });
  }

  noted(_node: NodeId, note: unknown): void {
    this.effects.push({ type: "note", text: this.format.note(note) });
  }

  output(_node: NodeId, output: unknown): void {
    this.effects.push({ type: "output", text: this.format.output(output) });
  }

  answered(_node: NodeId, _request: number, response: unknown): void {
    this.effects.push({ type: "reply", text: this.format.response(response) });
  }

  /**
   * Appends an event to the trace.
   * @throws RunError if there are too many events.
   */
  private add(event: TraceEvent): void {
    if (this.events.length >= this.most) {
      const text = `a trace of more than ${this.most} events, at ${event.atMs} ms; end the run before, with until=${event.atMs}`;
      throw new RunError(text);
    }
    this.events.push(event);
  }

  /** The trace so far. */
  finish(): readonly TraceEvent[] {
    this.flush();
    return this.events;
  }

  private flush(state?: string): void {
    const { current, effects } = this;
    this.current = undefined;
    this.effects = [];
    if (current === undefined) return;
    this.add(state === undefined ? { ...current, effects } : { ...current, effects, state });
  }
}
