/** `quorate replay`: repeats a run exactly and prints its trace. */

import {
  causesOf,
  encodeRun,
  type Outcome,
  play,
  type Run,
  shrink,
  type Subject,
  type TraceFile,
  Tracer,
  traceText,
} from "@quorate/lab";

import { EXIT, type ExitStatus, usage } from "../errors.ts";
import type { Terminal } from "../terminal/terminal.ts";
import { writeDiagram } from "./diagram.ts";
import { findingText, replayCommand, runFrom, orUsageError } from "./protocols.ts";
import { isTraceFile, readTrace } from "./traces.ts";

export interface ReplayFlags {
  readonly shrink?: boolean;
  readonly causes?: boolean;
  readonly svg?: string;
  readonly brief?: boolean;
  readonly quiet?: boolean;
  readonly json?: boolean;
}

/** @throws CliError for an invalid run. */
export async function replay(text: string, flags: ReplayFlags, terminal: Terminal): Promise<ExitStatus> {
  if (isTraceFile(text)) return print(text, flags, terminal);
  const { subject, run: given } = await runFrom(text);
  const run = flags.shrink === true ? smallest(subject, given, flags, terminal) : given;
  // Skip tracing with --quiet. The trace is not needed, and a long run's trace would not fit into memory.
  const isTraced = flags.quiet !== true || flags.svg !== undefined;
  const tracer = isTraced ? new Tracer(subject.format) : undefined;
  const options = tracer === undefined ? {} : { spectator: tracer };
  const outcome = orUsageError(() => play(subject, run, options));
  const { nodes } = subject.open(run.settings, run.bug);
  writeEvents({ events: tracer?.finish() ?? [], nodes }, flags, terminal);
  terminal.write(flags.json === true ? endJson(subject, run, outcome) : endText(subject, outcome, terminal));
  return outcome.finding === undefined ? EXIT.fine : EXIT.failed;
}

/** Prints a trace file. It has the events of a run but not its code, so nothing is simulated. */
function print(file: string, flags: ReplayFlags, terminal: Terminal): ExitStatus {
  if (flags.shrink === true) {
    throw usage("--shrink needs a run, because a trace file cannot be simulated again");
  }
  const trace = readTrace(file);
  writeEvents(trace, flags, terminal);
  const { failure } = trace;
  if (flags.json === true) terminal.write(`${JSON.stringify({ kind: "end", failure: failure ?? null })}\n`);
  else if (failure !== undefined) terminal.write(`\n${terminal.paint("red", failure)}\n`);
  return failure === undefined ? EXIT.fine : EXIT.failed;
}

function writeEvents(
  { events: all, nodes }: Pick<TraceFile, "events" | "nodes">,
  flags: ReplayFlags,
  terminal: Terminal,
): void {
  if (flags.svg !== undefined) writeDiagram(flags.svg, all, nodes);
  if (flags.quiet === true) return;
  const events = flags.causes === true ? causesOf(all) : all;
  if (flags.json !== true) terminal.write(traceText(events, nodes, { brief: flags.brief === true }));
  else for (const event of events) terminal.write(`${JSON.stringify(event)}\n`);
}

function smallest(subject: Subject, run: Run, flags: ReplayFlags, terminal: Terminal): Run {
  if (orUsageError(() => play(subject, run)).finding === undefined) return run;
  const shrunk = shrink(subject, run);
  if (flags.json !== true) {
    const { from, to, replays } = shrunk;
    terminal.write(
      `Shrunk from ${from} decisions to ${to} in ${replays} replays:\n  ${replayCommand(subject, shrunk.run)}\n\n`,
    );
  }
  return shrunk.run;
}

function endJson(subject: Subject, run: Run, { finding, steps, atMs }: Outcome): string {
  const end = { kind: "end", run: encodeRun(run, subject), finding: finding ?? null };
  return `${JSON.stringify({ ...end, events: steps, virtualMs: atMs })}\n`;
}

function endText(subject: Subject, { finding, steps, atMs }: Outcome, { paint }: Terminal): string {
  if (finding === undefined) {
    return paint("green", `\nEvery invariant held: ${steps} events in ${atMs} ms of virtual time.`) + "\n";
  }
  return `\n${paint("red", findingText(subject, finding).trimEnd())}\n`;
}
