/** The report of a failed simulation. */

import { mkdtempSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { inspect } from "node:util";

import type { TraceFile } from "@quorate/lab";

import { withoutStarts } from "./modules.ts";
import type { Line } from "./recording.ts";
import type { Outcome } from "./run.ts";
import { TEST } from "./world.ts";

/**
 * The error message shortens a long timeline. It shows the last `LAST_LINES` lines, and `NEAR_FAULT` lines before and
 * after each fault.
 */
const LAST_LINES = 60;
const NEAR_FAULT = 6;

interface Files {
  timelineFile?: string;
  traceFile?: string;
}

/** The error with which `simulate` rejects. Its `cause` is the error that your code threw. */
export class SimulationFailure extends Error {
  override readonly name = "SimulationFailure";
  /** Put this into the environment variable `QUORATE_SEED` to repeat the failure. */
  readonly seed: number;
  /** The injected faults that are needed to reproduce the failure, each as a sentence. */
  declare readonly faults: readonly string[];
  /** Everything that the hosts did, line by line. */
  declare readonly timeline: readonly string[];
  /** A text file with the whole timeline. There is none if no timeline was recorded, or after an escape. */
  declare readonly timelineFile: string | undefined;
  /** The file that `quorate lab` opens. There is none if the run could not be repeated. */
  declare readonly traceFile: string | undefined;

  /** @internal */
  constructor(message: string, outcome: Outcome, { timelineFile, traceFile }: Files = {}) {
    super(message, outcome.failure && { cause: outcome.failure.error });
    this.seed = outcome.seed;
    // These properties are not enumerable, because test runners would otherwise print them a second time.
    Object.defineProperties(this, {
      faults: { value: outcome.injected.map(({ text }) => text) },
      timeline: { value: timelineText(outcome.timeline) },
      timelineFile: { value: timelineFile },
      traceFile: { value: traceFile },
    });
  }
}

const ID_ADVICE =
  "Id libraries such as nanoid and uuid keep state between runs, whereas crypto.randomUUID() follows the seed. PostgreSQL's gen_random_uuid() does not follow it, and its now() only with the virtual clock.";
const STATE_ADVICE = `If the test uses PostgreSQL, the server may have given a contended row to another statement, which is no fault of the test. Otherwise, some state outlives a run, such as a counter or a cache in a shared module or on globalThis. Create it inside the test's function or in the modules of an entry file, or name its package in ownPackages. If the order of events depends on ids, check their source. ${ID_ADVICE}`;
const START_ADVICE =
  "Check that the test waits for that server, and that its entry file reaches its call of listen. A condition on NODE_ENV may skip the call, because hosts inherit the test runner's variables unless the env option sets them.";
const REJECTION_ADVICE =
  'An unhandled rejection ends a real process. To treat it as a crash and search on, give the host the option { unhandledRejections: "crash" }. Only if the promise is the start of a server, such as a call of bootstrap(), pass { listens: true } instead.';

type Replay = "same" | "similar" | "different" | "leakedState";

const REPLAYS: Record<Replay, readonly string[]> = {
  same: [],
  similar: [`The seed failed in the same way when it was repeated, but its timing differed. ${STATE_ADVICE}`],
  different: [`The seed ran differently when it was repeated, so it may not show this failure again. ${STATE_ADVICE}`],
  leakedState: [
    "A seed that passed earlier now fails too, so a run has left something behind, such as a crashed host's transaction in a fake database. Create such state inside the test's function, or use the postgres option.",
  ],
};

/**
 * Describes a failed run, and writes its timeline and its trace to files.
 * @param replay - What happened when the seed was run again.
 * @param shrinking - How many faults the run had before shrinking, and whether shrinking came to its end.
 */
export function failureOf(
  outcome: Outcome,
  replay: Replay,
  shrinking?: { readonly faultsBefore: number; readonly isComplete: boolean },
): SimulationFailure {
  const { seed, injected, endMs, failure } = outcome;
  // If a server has failed by itself, its error already says why it did not listen.
  const unstarted = outcome.unstarted.includes(failure?.node ?? TEST) ? [] : outcome.unstarted;
  const files = writeFiles(outcome);
  const { timelineFile, traceFile } = files;
  const count = `${injected.length} of ${shrinking?.faultsBefore ?? injected.length}`;
  const faultsTitle =
    shrinking?.isComplete === true
      ? `Faults that matter (${count}):`
      : `Faults (${count}; shrinking did not finish, so some may not matter):`;
  const where = failure?.node === undefined ? "" : ` on the host "${failure.node}"`;
  const lines = [
    `Seed ${seed} failed${where} after ${endMs} ms of virtual time:`,
    indented(errorText(outcome)),
    "",
    injected.length === 0 ? "It fails without any injected fault." : faultsTitle,
    ...injected.map(({ text }) => indented(text)),
    "",
    ...(outcome.timeline.length > 0 ? ["Timeline:", ...excerptOf(outcome.timeline), ""] : []),
    ...(injected.length === 0 && unstarted.length > 0
      ? [`These hosts had not begun to listen: ${unstarted.join(", ")}. ${START_ADVICE}`]
      : []),
    ...(failure?.rejection === undefined || failure.node === TEST ? [] : [REJECTION_ADVICE]),
    ...REPLAYS[replay],
    `${replay === "same" ? "Repeat" : "Try to repeat"} it with QUORATE_SEED=${seed} in the environment.`,
    ...(timelineFile === undefined ? [] : [`Read the whole timeline in ${timelineFile}`]),
    ...(traceFile === undefined ? [] : [`Open it in the lab: npx quorate lab ${traceFile}`]),
  ];
  return new SimulationFailure(lines.join("\n"), outcome, files);
}

/** Describes a server that has listened in no run. `outcome` is that of a run without injected faults. */
export function unstartedFailure(name: string, outcome: Outcome): SimulationFailure {
  const lines = [
    `The host "${name}" never listened, in any seed or in a run without injected faults.`,
    `${START_ADVICE} If the host is not meant to listen in this test, pass { listens: false }.`,
    "",
    `Timeline of seed ${outcome.seed} without injected faults:`,
    ...excerptOf(outcome.timeline),
  ];
  return new SimulationFailure(lines.join("\n"), outcome, writeFiles(outcome));
}

/**
 * Returns a warning if two runs of one seed differ. That is no error, because ordinary id libraries cause it,
 * and each run is still one that could really happen.
 */
export function repetitionWarning(first: Outcome, second: Outcome): string | undefined {
  const hasTiming = first.schedule === second.schedule;
  const difference = differenceOf(first, second, ({ atMs, node, text }) =>
    hasTiming ? withoutStarts(text) : `${atMs} ${node}`,
  );
  if (hasTiming && difference.length === 0) return undefined;
  const title = hasTiming
    ? `Seed ${first.seed} repeats its timing, but not all of its values, so a failure that depends on them may not repeat.`
    : `Seed ${first.seed} ran differently when it was repeated, so a failure may not repeat.`;
  return [title, ...difference, hasTiming ? ID_ADVICE : STATE_ADVICE].join("\n");
}

/** Shows the first lines of two timelines that differ in `aspect`. Returns no lines if there are none. */
function differenceOf(first: Outcome, second: Outcome, aspect: (line: Line) => string): string[] {
  const linesOf = ({ timeline, endMs, failure }: Outcome): Line[] => [
    ...timeline,
    { atMs: endMs, node: TEST, text: failure ? "fails" : "passes", isFault: false },
  ];
  const [one, other] = [linesOf(first), linesOf(second)];
  const index = one.findIndex((line, i) => i >= other.length || aspect(line) !== aspect(other[i]!));
  if (index < 0) return [];
  const [oneText, otherText] = timelineText([one[index]!, other[index] ?? other.at(-1)!]);
  return [`  One run:   ${oneText!.trim()}`, `  The other: ${otherText!.trim()}`];
}

function errorText({ failure }: Outcome): string {
  const { name, message } = Object(failure?.error) as Partial<Error>;
  const text = message === undefined ? inspect(failure?.error) : `${name}: ${message.trimEnd()}`;
  if (failure?.rejection === undefined) return text;
  const { origin } = failure.rejection;
  const where =
    origin.length === 0 ? [] : ["Nothing awaits or catches the promise that was created", ...origin.map(indented)];
  return [`An unhandled rejection: ${text}`, ...where].join("\n");
}

function timelineText(timeline: readonly Line[]): string[] {
  const width = timeline.reduce((most, { node }) => Math.max(most, node.length), 0);
  return timeline.map(({ atMs, node, text }) => {
    const who = node === "" ? "*".repeat(Math.max(3, width)) : node.padEnd(width);
    return `${String(atMs).padStart(8)} ms  ${who}  ${text}`;
  });
}

function excerptOf(timeline: readonly Line[]): string[] {
  // Show the lines around only the last ten faults. A test can cause hundreds, and their lines would fill the terminal.
  const faults = timeline.flatMap(({ isFault }, i) => (isFault ? [i] : [])).slice(-10);
  const isShown = (i: number): boolean =>
    i >= timeline.length - LAST_LINES || faults.some((at) => Math.abs(at - i) <= NEAR_FAULT);
  return timelineText(timeline).flatMap((line, i) => {
    if (isShown(i)) return line;
    return isShown(i + 1) ? "         …" : [];
  });
}

function indented(text: string): string {
  return text.replaceAll(/^(?=.)/gm, "  ");
}

/** Writes what the run has recorded into a new temporary folder. */
function writeFiles(outcome: Outcome): Files {
  const { seed, nodes, members, trace, timeline, injected } = outcome;
  if (timeline.length + trace.length === 0) return {};
  const content: TraceFile = {
    format: "quorate-trace-1",
    title: `Seed ${seed}`,
    nodes,
    members,
    events: trace,
    failure: errorText(outcome),
    faults: injected.map(({ text }) => text),
    repeat: `Run the test with QUORATE_SEED=${seed}`,
  };
  try {
    const directory = mkdtempSync(path.join(tmpdir(), "quorate-simulation-"));
    const timelineFile = path.join(directory, `seed-${seed}.timeline.txt`);
    writeFileSync(timelineFile, `${timelineText(timeline).join("\n")}\n`);
    if (trace.length === 0) return { timelineFile };
    const traceFile = path.join(directory, `seed-${seed}.trace.json`);
    writeFileSync(traceFile, JSON.stringify(content));
    return { timelineFile, traceFile };
  } catch {
    // The test's own failure matters more than a full disk.
    return {};
  }
}
