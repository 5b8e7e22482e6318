/** Why an invariant was violated: the steps that led to it, and the same run without the planted bug. */

import {
  causesOf,
  type Finding,
  play,
  type Run,
  RunError,
  type Subject,
  type TraceEvent,
  Tracer,
} from "@quorate/lab";

import { LONGEST_MS } from "../play/session.ts";

const MOST_STEPS = 2_000_000;

/** Longer runs take too much memory. */
interface Limits {
  /** The most steps that are shown. */
  readonly steps?: number;
  /** The most events that are traced. Default: that of `Tracer`. */
  readonly traced?: number;
}

export interface Explanation {
  /** Undefined if every invariant held. */
  readonly finding: Finding | undefined;
  /** The invariant, as on the protocol's page. */
  readonly sentence: string | undefined;
  /** Number of steps of the whole run. */
  readonly steps: number;
  readonly endMs: number;
  /** The steps that led to the end of the run, in order. None if it is too long to be traced. */
  readonly causes: readonly TraceEvent[];
  /** The same run without the planted bug; undefined if there is none, or if it had no effect. */
  readonly correct: CorrectRun | undefined;
}

interface CorrectRun {
  /** Whether every invariant holds without the bug. */
  readonly isFixed: boolean;
  /** The first different step of each run. It is undefined if the run without the bug ends before. */
  readonly firstDifferent: readonly [withBug: TraceEvent, without: TraceEvent | undefined];
  /**
   * The steps that led to the last one of the same node at the same time. Those before the first different one are in
   * both runs.
   */
  readonly causes: readonly TraceEvent[];
}

/** @throws RunError if the run is invalid or too long to be shown. */
export function explain(subject: Subject, run: Run, limits: Limits = {}): Explanation {
  const { finding, steps, atMs: endMs } = play(subject, run);
  if (endMs > LONGEST_MS || steps > (limits.steps ?? MOST_STEPS)) {
    throw new RunError(
      `it has ${steps} steps in ${endMs} ms; quorate replay --shrink makes it shorter`,
    );
  }
  const { events } = traced(subject, run, limits.traced);
  const invariant = subject.invariants().find(({ name }) => name === finding?.invariant);
  return {
    finding,
    sentence: invariant?.sentence,
    steps,
    endMs,
    causes: causesOf(events),
    correct:
      run.bug === undefined || events.length === 0 ? undefined : correctRun(subject, run, events),
  };
}

function traced(
  subject: Subject,
  run: Run,
  most?: number,
): { finding?: Finding | undefined; events: readonly TraceEvent[] } {
  const tracer = new Tracer(subject.format, most);
  try {
    const { finding } = play(subject, run, { spectator: tracer });
    return { finding, events: tracer.finish() };
  } catch (error) {
    // The run is valid, so the trace has become too long.
    if (error instanceof RunError) return { events: [] };
    throw error;
  }
}

/** Both runs have the same steps until the bug has an effect, since they have the same seed. */
function correctRun(
  subject: Subject,
  run: Run,
  events: readonly TraceEvent[],
): CorrectRun | undefined {
  const last = events.findLast(({ kind }) => kind !== "action");
  const until = last?.atMs ?? 0;
  const { events: correct, finding } = traced(subject, { ...run, bug: undefined, until });
  const at = events.findIndex((event, i) => textOf(event) !== textOf(correct[i]));
  if (at < 0) return undefined;
  const end = correct.findLastIndex(({ kind, node }) => kind !== "action" && node === last?.node);
  return {
    isFixed: finding === undefined,
    firstDifferent: [events[at]!, correct[at]],
    causes: causesOf(correct.slice(0, end + 1)),
  };
}

/** Without `eager`: a message that need not wait for the disk is the same either way. */
function textOf(event: TraceEvent | undefined): string {
  return JSON.stringify(event, (key, value: unknown) => (key === "eager" ? undefined : value));
}
