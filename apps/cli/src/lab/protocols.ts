/** Parses names and settings of the lab on the command line. */

import { didYouMean } from "@quorate/kernel";
import {
  checkDeterminism,
  decodeRun,
  encodeRun,
  type Finding,
  type Run,
  RunError,
  SCENARIOS,
  type Settings,
  settingsOf,
  type Subject,
  subjectOf,
} from "@quorate/lab";

import { usage } from "../errors.ts";
import { isModule } from "./modules.ts";
import { loadSubject, subjectNames } from "./subjects.ts";

/** @throws CliError for an unknown protocol. */
export async function protocolOf(name: string): Promise<Subject> {
  const subject = await loadSubject(name);
  if (subject !== undefined && isModule(name)) checkDeterminism(subject);
  if (subject !== undefined) return subject;
  const names = await subjectNames();
  throw usage(
    `there is no protocol ${name}${didYouMean(name, names)}, only ${names.join(", ")}, or the path of your own module`,
  );
}

/** Parameters from `--nodes` and `--set name=value`. @throws CliError */
export function settingsFrom(
  subject: Subject,
  { nodes, set = [] }: { readonly nodes?: number; readonly set?: readonly string[] },
): Settings {
  const settings: { [name: string]: number } = {};
  if (nodes !== undefined) settings["nodes"] = nodes;
  for (const each of set) {
    const [, name, value] = /^([A-Za-z]\w*)=(\d+)$/.exec(each) ?? [];
    if (name === undefined) throw usage(`--set ${each}: it must be name=number`);
    settings[name] = Number(value);
  }
  orUsageError(() => settingsOf(subject, settings));
  return settings;
}

/** @throws CliError for an unknown scenario. */
export function checkScenario(name: string | undefined): void {
  const names = SCENARIOS.map((each) => each.name);
  if (name === undefined || names.includes(name)) return;
  throw usage(`there is no scenario ${name}${didYouMean(name, names)}, only ${names.join(", ")}`);
}

/** @throws CliError for an unknown bug. */
export function checkBug(subject: Subject, name: string | undefined): void {
  const names = subject.bugs.map((each) => each.name);
  if (name === undefined || names.includes(name)) return;
  throw usage(`${subject.name} has no bug ${name}${didYouMean(name, names)}; see --list`);
}

/**
 * Parses the text that identifies a simulation (a run), as the lab's commands print it. A URL of the lab's web page
 * that ends with this text is accepted too.
 * @throws CliError if the run is invalid, or was recorded with another version of the protocol.
 */
export async function runFrom(given: string): Promise<{ readonly subject: Subject; readonly run: Run }> {
  const text = given.replace(/^https?:[^#]*#(run\/)?/, "");
  const subject = await protocolOf(orUsageError(() => subjectOf(text)));
  const run = orUsageError(() => decodeRun(text, subject));
  if (run.version !== subject.version) {
    const versions = `the run is of ${subject.name}@${run.version}, this is ${subject.name}@${subject.version}`;
    throw usage(`${versions}: a replay would give a different result`);
  }
  return { subject, run };
}

/** Calls `read`, and converts a RunError into a usage error. */
export function orUsageError<T>(read: () => T): T {
  try {
    return read();
  } catch (error) {
    if (error instanceof RunError) throw usage(error.message);
    throw error;
  }
}

/** Returns the sentence that describes an invariant. */
function sentenceOf(subject: Subject, invariant: string): string {
  switch (invariant) {
    case "liveness":
      return "after the faults end, the cluster serves again";
    case "livelock":
      return "every run ends";
    case "stops":
      return "no node stops with an error";
    default:
      return subject.invariants().find(({ name }) => name === invariant)?.sentence ?? invariant;
  }
}

/** Formats a violation as `raft-I3 broke at 1218 ms (event 799): …`, followed by what the invariant states. */
export function findingText(subject: Subject, finding: Finding): string {
  const { invariant, text, atMs, step } = finding;
  const sentence = sentenceOf(subject, invariant);
  // A user's invariant has no sentence besides its name, which is usually a phrase and so needs quotes.
  if (sentence === invariant) return `"${invariant}" broke at ${atMs} ms (event ${step}): ${text}\n`;
  return `${invariant} broke at ${atMs} ms (event ${step}): ${text}\n  ${invariant}: ${sentence}\n`;
}

export function replayCommand(subject: Subject, run: Run): string {
  return `quorate replay ${encodeRun(run, subject)}`;
}

/** The hint that is printed below a list of `quorate replay` commands. */
export const LAB_HINT = "\nTo see a run in a browser, write quorate lab instead of quorate replay.\n";
