/**
 * A session is a run that the reader edits while it plays. Acting at some moment discards all later actions, so the
 * reader can rewind and continue differently.
 */

import type { NodeId } from "@quorate/kernel";
import {
  type Action,
  encodeRun,
  type Intervention,
  LISTED,
  randomOf,
  type Run,
  settingsOf,
  type Settings,
  token,
} from "@quorate/lab";

import type { ActionButton, Display, Operation } from "../protocols/display.ts";
import { Frame } from "./frame.ts";
import { GoalTimes } from "./goals.ts";
import { dropOf, type Flight, Recording } from "./recording.ts";

/** Some buttons fast-forward the run to a suitable moment. They skip at most this much virtual time. */
const AHEAD_MS = 2_000;

/** The maximum length of a run. A longer one would take too much memory, and more steps than the simulator allows. */
export const LONGEST_MS = 600_000;

const SCENARIO = "manual";

/** A new run of a protocol. */
export function newRun({ subject, settings }: Display, seed: number, more: Settings = {}): Run {
  return {
    subject: subject.name,
    version: subject.version,
    settings: settingsOf(subject, { ...settings, ...more }),
    bug: undefined,
    seed,
    scenario: SCENARIO,
    interventions: [],
    until: undefined,
    safetyMs: undefined,
  };
}

function choicesIn(interventions: readonly Intervention[]): number {
  return interventions.filter(({ type }) => type === "choice").length;
}

export class Session {
  readonly display: Display;
  run: Run;
  /** The virtual time that is on screen. */
  nowMs: number;
  /** The furthest point in virtual time that the page has shown since the reader last acted. */
  furthestMs: number;
  recording: Recording;
  private goals: GoalTimes;

  /** Opens a run at its `until` time, or at time 0 if it has none. */
  constructor(display: Display, run: Run) {
    this.display = display;
    this.run = { ...run, until: undefined };
    this.nowMs = Math.min(run.until ?? 0, LONGEST_MS);
    this.furthestMs = this.nowMs;
    this.recording = new Recording(display, this.run);
    this.goals = new GoalTimes(this.recording, display.goals);
    this.recording.extend(this.nowMs);
  }

  /** The last moment that can be shown. An invariant violation ends the run early. */
  get endMs(): number {
    return Math.min(LONGEST_MS, this.recording.finding?.atMs ?? LONGEST_MS);
  }

  get frame(): Frame {
    return new Frame(this.recording, this.nowMs);
  }

  /** Number of the protocol's goals that are reached by now. */
  get goalsReached(): number {
    return this.goals.reachedAt(this.nowMs);
  }

  get majorTimes(): readonly number[] {
    return this.recording.events.flatMap(({ isMajor, atMs }) => (isMajor ? [atMs] : []));
  }

  /** Moves to time `ms`, and simulates further if necessary. */
  seek(ms: number): void {
    this.recording.extend(Math.min(ms, this.endMs));
    this.nowMs = Math.min(Math.max(0, ms), this.endMs);
    this.furthestMs = Math.max(this.furthestMs, this.nowMs);
  }

  /** Shows the next moment at which something happens. */
  step(): void {
    this.seek(this.recording.nextAfter(this.nowMs));
  }

  /** Performs actions right after the moment on screen, and discards all later actions. */
  act(...actions: readonly Action[]): void {
    const atMs = Math.floor(this.nowMs) + 1;
    const earlier = this.decisionsBefore(atMs);
    const keepsChoices = choicesIn(earlier) === choicesIn(this.run.interventions);
    const added = actions.map((action) => ({ type: "action", at: atMs, action }) as const);
    this.run = { ...this.run, interventions: [...earlier, ...added] };
    this.nowMs = atMs;
    this.furthestMs = atMs;
    if (this.recording.untilMs < atMs && keepsChoices) this.recording.revise(this.run.interventions);
    else this.restart();
    this.recording.extend(atMs);
  }

  /**
   * Makes the network lose a message, and discards all later actions. If the message has already arrived, time goes
   * back to the last moment at which it was in flight.
   */
  drop(flight: Flight): void {
    const drop = dropOf(flight);
    if (drop === undefined || flight.arrivesMs === undefined) return;
    this.nowMs = Math.max(flight.sentMs, Math.min(Math.floor(this.nowMs), flight.arrivesMs - 1));
    this.furthestMs = this.nowMs;
    this.run = { ...this.run, interventions: [...this.decisionsBefore(this.nowMs + 1), drop] };
    this.restart();
    this.recording.extend(this.nowMs);
  }

  /**
   * Returns the run's decisions that take effect before `atMs`. A decision to drop a message has only the message's
   * number and no time, so we look up when that message was sent. If a later drop were kept, it would hit whichever
   * message gets that number when the run continues differently.
   */
  private decisionsBefore(atMs: number): readonly Intervention[] {
    const { interventions, scenario } = this.run;
    const lost = this.recording.flights.filter((each) => each.arrivesMs === undefined && each.sentMs < atMs);
    const dropped = new Set(lost.flatMap((flight) => dropOf(flight) ?? []).map(token));
    return interventions.filter((each) => {
      if (each.type === "action") return each.at < atMs;
      // In the `list` scenario, dropped messages belong to the replayed run and are not the reader's doing, so they all
      // stay.
      const isDrop = scenario !== LISTED && each.kind === "message" && each.value < 0;
      return !isDrop || dropped.has(token(each));
    });
  }

  /** Repeats the run from its start, because a simulation cannot go back. */
  private restart(): void {
    this.recording = new Recording(this.display, this.run);
    this.goals = new GoalTimes(this.recording, this.display.goals);
  }

  /** Sends a client operation to a node. */
  operate(operation: Operation, node: NodeId): void {
    this.act({ type: "ask", node, op: this.operationFor(operation, node) });
    this.skipTo((frame) => operation.stopsAt?.(frame) ?? true);
  }

  perform(button: ActionButton): void {
    this.skipTo((frame) => button.isDue?.(frame) ?? true);
    this.act(...button.actions);
  }

  private skipTo(holds: (frame: Frame) => boolean): void {
    const lastMs = Math.min(this.nowMs + AHEAD_MS, this.endMs);
    while (this.nowMs < lastMs && !holds(this.frame)) this.seek(this.nowMs + 1);
  }

  /** Sends a node a specific request, given as words that the protocol's workload parses. */
  ask(node: NodeId, words: readonly string[]): void {
    this.act({ type: "ask", node, op: this.nextOp, words });
  }

  private get nextOp(): number {
    const numbers = this.run.interventions.flatMap((each) => {
      return each.type === "action" && each.action.type === "ask" ? [each.action.op] : [];
    });
    return Math.max(0, ...numbers) + 1;
  }

  /**
   * Finds the next operation number for which the simulator generates the wanted kind of request. Each request is
   * derived pseudo-randomly from its number, so we have to try the numbers in order.
   */
  private operationFor(operation: Operation, node: NodeId): number {
    const { subject } = this.display;
    const workload = subject
      .open(this.run.settings, undefined)
      .workload({
        now: 0,
        after: () => () => {},
        settle: () => {},
        wantsHistory: false,
        isRestored: () => false,
        process: () => undefined,
        request: () => {},
        mark: () => {},
      });
    let op = this.nextOp;
    const { seed } = this.run;
    const { nodes } = this.recording;
    while (!operation.accepts(workload.ask(op, randomOf(seed, op), node), node, nodes)) op++;
    return op;
  }

  /** The run up to the moment on screen, encoded as the line that `quorate replay` takes. */
  get line(): string {
    const until = Math.floor(this.nowMs);
    return encodeRun({ ...this.run, until }, this.display.subject);
  }
}
