/**
 * Creates and reads trace files. A trace lists a simulation's events, so the lab's web page can show the simulation
 * without having the protocol's code.
 */

import { play, type Run, type Subject, type TraceFile, Tracer } from "@quorate/lab";
import { readTextFile } from "@quorate/net/text-file";
import * as v from "valibot";

import { CliError } from "../errors.ts";
import { findingText, replayCommand } from "./protocols.ts";

const FORMAT = "quorate-trace-1";

/** Enough of a trace file's shape to tell it from other JSON, and from a file that was cut short. */
const TRACE_FILE = v.object({
  format: v.literal(FORMAT),
  title: v.string(),
  nodes: v.array(v.string()),
  events: v.array(v.object({ atMs: v.number(), kind: v.string(), text: v.string(), effects: v.array(v.unknown()) })),
});

/** Whether a command's argument is the path of a trace file. */
export function isTraceFile(given: string): boolean {
  return given.endsWith(".json");
}

/** @throws CliError if the file is not a trace. */
export function readTrace(file: string): TraceFile {
  const text = readTextFile(file);
  let format: unknown;
  try {
    const trace: TraceFile = JSON.parse(text);
    ({ format } = trace);
    v.assert(TRACE_FILE, trace);
    return trace;
  } catch {
    const reason =
      typeof format === "string" && format.startsWith("quorate-trace-") && format !== FORMAT
        ? `${file} has the format ${format}, but this release of Quorate reads only ${FORMAT}`
        : `${file} is not a trace; a failed simulate() of quorate/testing writes one and prints its path`;
    throw new CliError({ code: "usage", reason });
  }
}

/** Simulates a run and returns its trace. */
export function traceOf(subject: Subject, run: Run): TraceFile {
  const spectator = new Tracer(subject.format);
  const { finding } = play(subject, run, { spectator });
  const events = spectator.finish();
  return {
    format: FORMAT,
    title: `${subject.name}, seed ${run.seed}${run.bug === undefined ? "" : `, with the bug ${run.bug}`}`,
    nodes: subject.open(run.settings, run.bug).nodes,
    events,
    ...(finding && { failure: findingText(subject, finding).trimEnd() }),
    faults: events.filter(({ kind }) => kind === "action").map(({ atMs, text }) => `${atMs} ms: ${text}`),
    repeat: replayCommand(subject, run),
  };
}
