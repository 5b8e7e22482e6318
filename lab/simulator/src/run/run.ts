/**
 * A run as a value: all inputs that determine it, encoded in one line that needs no quotes in a URL
 * or a shell.
 *
 *     raft@1,nodes=3,seed=17,scenario=swarm
 *     raft@1,nodes=3,seed=17,scenario=swarm,safety=3600000
 *     raft@1,nodes=3,seed=17,scenario=list,until=2210,do=1200.crash.n1~1350.start.n1
 */

import type { Settings, Subject } from "../subject.ts";
import { type Intervention, readToken, token } from "./intervention.ts";

export interface Run {
  /**
   * The name of the simulated protocol. A run is only sure to have the same result if the protocol's `version` is the
   * same too.
   */
  readonly subject: string;
  readonly version: number;
  /** The values of all of the protocol's parameters. */
  readonly settings: Settings;
  /** The planted bug, if any. */
  readonly bug: string | undefined;
  readonly seed: number;
  /** The name of a scenario, or {@link LISTED}. */
  readonly scenario: string;
  /**
   * Actions and fixed choices that apply in addition to the scenario's random faults. If the scenario is {@link
   * LISTED}, there are no random faults, and these alone steer the run.
   */
  readonly interventions: readonly Intervention[];
  /**
   * The time in milliseconds at which a replay of listed decisions ends. A run with random faults ends when its
   * scenario says so.
   */
  readonly until: number | undefined;
  /** Duration of the faults in milliseconds. It overrides the scenario's duration. */
  readonly safetyMs: number | undefined;
}

/** The name of the scenario that has no random faults, and only replays the run's list of decisions. */
export const LISTED = "list";

/** Thrown for an invalid run. */
export class RunError extends Error {
  override readonly name = "RunError";
}

/**
 * Returns the values of all of a protocol's parameters: the given ones, and defaults for the others.
 * @throws RunError for an unknown parameter or a value out of range.
 */
export function settingsOf(subject: Subject, given: Settings): Settings {
  const settings: { [name: string]: number } = {};
  for (const [name, { fallback }] of Object.entries(subject.parameters)) settings[name] = fallback;
  for (const [name, value] of Object.entries(given)) {
    const parameter = subject.parameters[name];
    if (parameter === undefined) {
      const known = Object.keys(subject.parameters).join(", ");
      throw new RunError(`${subject.name} has no parameter ${name}; it has ${known}`);
    }
    const { min, max } = parameter;
    if (!(Number.isSafeInteger(value) && value >= min && value <= max)) {
      throw new RunError(`${name} is ${value}, but must be a whole number from ${min} to ${max}`);
    }
    settings[name] = value;
  }
  return settings;
}

export function encodeRun(run: Run, subject: Subject): string {
  const fields = [`${run.subject}@${run.version}`];
  for (const [name, value] of Object.entries(run.settings)) {
    if (subject.parameters[name]?.fallback !== value) fields.push(`${name}=${value}`);
  }
  if (run.bug !== undefined) fields.push(`bug=${run.bug}`);
  fields.push(`seed=${run.seed}`, `scenario=${run.scenario}`);
  if (run.safetyMs !== undefined && run.scenario !== LISTED) fields.push(`safety=${run.safetyMs}`);
  if (run.until !== undefined) fields.push(`until=${run.until}`);
  if (run.interventions.length > 0) fields.push(`do=${run.interventions.map(token).join("~")}`);
  return fields.join(",");
}

/**
 * Returns the protocol's name from an encoded run, such as `raft` from `raft@1,seed=17`. The name of a user's
 * protocol is the path of its module.
 * @throws RunError if the text does not begin with a name and a version.
 */
export function subjectOf(text: string): string {
  const name = /^([^\s,]+)@\d+(,|$)/.exec(text)?.[1];
  if (name === undefined) throw new RunError("a run must begin with a protocol and its version, such as raft@1");
  return name;
}

/**
 * Parses a run from the line that `encodeRun` produces.
 * @throws RunError with the reason if the text is invalid.
 */
export function decodeRun(text: string, subject: Subject): Run {
  const [head = "", ...fields] = text.trim().split(",");
  const version = Number(head.slice(head.lastIndexOf("@") + 1));
  const settings: { [name: string]: number } = {};
  let bug: string | undefined;
  let seed = 1;
  let scenario = LISTED;
  let until: number | undefined;
  let safetyMs: number | undefined;
  let interventions: readonly Intervention[] = [];
  for (const field of fields) {
    const equals = field.indexOf("=");
    const name = field.slice(0, equals);
    const value = field.slice(equals + 1);
    if (equals < 1) throw new RunError(`"${field}" does not have the form name=value`);
    if (name === "bug") bug = value;
    else if (name === "seed") seed = natural(name, value);
    else if (name === "scenario") scenario = value;
    else if (name === "until") until = natural(name, value);
    else if (name === "safety") safetyMs = natural(name, value);
    else if (name === "do") interventions = readList(value);
    else settings[name] = natural(name, value);
  }
  if (bug !== undefined && !subject.bugs.some((each) => each.name === bug)) {
    throw new RunError(`${subject.name} has no bug ${bug}`);
  }
  return {
    subject: subject.name,
    version,
    settings: settingsOf(subject, settings),
    bug,
    seed,
    scenario,
    interventions,
    until,
    safetyMs,
  };
}

function readList(text: string): readonly Intervention[] {
  try {
    return text
      .split("~")
      .filter((each) => each !== "")
      .map(readToken);
  } catch (error) {
    throw new RunError(error instanceof RangeError ? error.message : String(error));
  }
}

function natural(name: string, text: string): number {
  const value = Number(text);
  if (/^\d{1,16}$/.test(text) && Number.isSafeInteger(value)) return value;
  throw new RunError(`${name} is "${text}", but must be a whole number`);
}
