/** Why an invariant was violated: the steps that led to it, and the same run without the planted bug. */

import { causesOf, type Finding, play, type Run, RunError, type Subject, type TraceEvent, Tracer } from "@quorate/lab";

import { LONGEST_MS } from "../play/session.ts";

const MAX_STEPS = 2_000_000;

/** Limits on the length of a run that is explained. A longer run would take too much memory. */
interface Limits {
  /** A run with more simulation steps than this is not shown. */
  readonly steps?: number;
  /** Maximum number of events to trace. Defaults to `Tracer`'s own limit. */
  readonly traced?: number;
}

export interface Explanation {
  /** The violation, or undefined if every invariant held. */
  readonly finding: Finding | undefined;
  /** The violated invariant as a sentence, worded as in the protocol's documentation. */
  readonly sentence: string | undefined;
  /** Number of steps of the whole run. */
  readonly steps: number;
  readonly endMs: number;
  /** The steps that causally led to the end of the run, in order. The list is empty if the run is too long to trace. */
  readonly causes: readonly TraceEvent[];
  /**
   * The same run without the planted bug. It is undefined if the run has no planted bug, or if the bug had no effect.
   */
  readonly correct: CorrectRun | undefined;
}

interface CorrectRun {
  /** Whether every invariant holds without the bug. */
  readonly isFixed: boolean;
  /**
   * The first step at which the runs with and without the bug differ, as it occurs in each of them. `without` is
   * undefined if the run without the bug has already ended.
   */
  readonly firstDifferent: readonly [withBug: TraceEvent, without: TraceEvent | undefined];
  /**
   * For comparison, the steps that causally led to the corresponding step in the run without the bug. That step is the
   * last one taken by the node where the buggy run ended, up to the time when it ended. Steps before `firstDifferent`
   * occur in both runs.
   */
  readonly causes: readonly TraceEvent[];
}

/**
 * Replays a run, and traces the steps that led to its end.
 * @throws RunError if the run is invalid or too long to be shown.
 */
export function explain(subject: Subject, run: Run, limits: Limits = {}): Explanation {
  const { finding, steps, atMs: endMs } = play(subject, run);
  if (endMs > LONGEST_MS || steps > (limits.steps ?? MAX_STEPS)) {
    throw new RunError(`it has ${steps} steps in ${endMs} ms; quorate replay --shrink makes it shorter`);
  }
  const { events } = traced(subject, run, limits.traced);
  const invariant = subject.invariants().find(({ name }) => name === finding?.invariant);
  return {
    finding,
    sentence: invariant?.sentence,
    steps,
    endMs,
    causes: causesOf(events),
    correct: run.bug === undefined || events.length === 0 ? undefined : correctRun(subject, run, events),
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
    // The run has already been replayed without an error, so a `RunError` here means that the trace grew too long.
    if (error instanceof RunError) return { events: [] };
    throw error;
  }
}

/**
 * Replays the run without its planted bug, and finds where the two diverge. They have the same seed, so their steps are
 * identical until the bug has an effect.
 */
function correctRun(subject: Subject, run: Run, events: readonly TraceEvent[]): CorrectRun | undefined {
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

/**
 * Serializes an event so that two runs can be compared. The `eager` flag (send without waiting for the disk) is left
 * out, because it has no effect when no disk write is pending.
 */
function textOf(event: TraceEvent | undefined): string {
  return JSON.stringify(event, (key, value: unknown) => (key === "eager" ? undefined : value));
}
