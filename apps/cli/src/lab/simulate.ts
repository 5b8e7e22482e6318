/** `quorate simulate`: runs one seed with details, or many seeds with a summary. */

import { writeFileSync } from "node:fs";

import type { NodeId } from "@quorate/kernel";
import {
  encodeRun,
  type Outcome,
  play,
  type Run,
  runOfSeed,
  SCENARIOS,
  type Subject,
  type TraceEvent,
  Tracer,
  traceText,
} from "@quorate/lab";

import { CliError, EXIT, type ExitStatus, usage } from "../errors.ts";
import { table } from "../terminal/table.ts";
import type { Terminal } from "../terminal/terminal.ts";
import { duration } from "../terminal/units.ts";
import { writeDiagram } from "./diagram.ts";
import { ParallelRuns, type Shard } from "./parallel-runs.ts";
import { reportRuns } from "./runs-report.ts";
import { isModule } from "./modules.ts";
import { experiment, isExperiment } from "./experiments.ts";
import {
  checkBug,
  checkScenario,
  findingText,
  protocolOf,
  replayCommand,
  settingsFrom,
  orUsageError,
} from "./protocols.ts";

export interface SimulateFlags {
  readonly seed?: number;
  readonly seeds?: number;
  readonly shard?: string;
  readonly jobs?: number;
  readonly scenario?: string;
  readonly minutes?: number;
  readonly nodes?: number | readonly number[];
  readonly experiment?: string;
  readonly svg?: string;
  readonly set?: readonly string[];
  readonly bug?: string;
  readonly history?: string;
  readonly trace?: string;
  readonly list?: boolean;
  readonly json?: boolean;
}

const SEEDS = 100;
/** An experiment chooses its own settings and faults, and prints a table, so none of them reads these flags. */
const SEARCH_FLAGS = [
  "shard",
  "jobs",
  "scenario",
  "minutes",
  "set",
  "bug",
  "history",
  "trace",
  "list",
  "json",
] as const;

/** @throws CliError for contradictory flags. */
export async function simulate(protocol: string, flags: SimulateFlags, terminal: Terminal): Promise<ExitStatus> {
  const subject = await protocolOf(protocol);
  if (isExperiment(flags)) {
    const unused = SEARCH_FLAGS.find((name) => flags[name] !== undefined);
    if (unused !== undefined) throw usage(`an experiment takes no --${unused}`);
    return experiment(protocol, flags, terminal);
  }
  if (flags.list === true) return list(subject, terminal);
  const { nodes, ...others } = flags;
  const given = settingsFrom(subject, typeof nodes === "number" ? { ...others, nodes } : others);
  checkScenario(flags.scenario);
  checkBug(subject, flags.bug);
  const plan = {
    given,
    ...(flags.scenario === undefined ? {} : { scenario: flags.scenario }),
    ...(flags.bug === undefined ? {} : { bug: flags.bug }),
    ...(flags.minutes === undefined ? {} : { safetyMs: flags.minutes * 60_000 }),
  };
  if (flags.seed !== undefined && flags.seeds === undefined)
    return one(subject, runOfSeed(subject, flags.seed, plan), flags, terminal);
  if (flags.trace !== undefined || flags.history !== undefined || flags.svg !== undefined) {
    throw new CliError({ code: "usage", reason: "--trace, --svg and --history need one --seed, without --seeds" });
  }
  const shard = shardOf(flags.shard);
  const seeds = { first: flags.seed ?? 1, count: flags.seeds ?? SEEDS };
  const runs = new ParallelRuns(subject, plan, seeds, shard, flags.jobs);
  return reportRuns(subject, runs, flags.json === true, terminal);
}

/** Runs one seed and prints its result. */
function one(subject: Subject, run: Run, flags: SimulateFlags, terminal: Terminal): ExitStatus {
  if (flags.history === "-") throw usage("--history needs the name of a file, because the result is printed");
  const isTraced = flags.trace !== undefined || flags.svg !== undefined;
  const tracer = isTraced ? new Tracer(subject.format) : undefined;
  const options = { history: flags.history !== undefined, ...(tracer === undefined ? {} : { spectator: tracer }) };
  const outcome = orUsageError(() => play(subject, run, options));
  if (flags.history !== undefined) writeFileSync(flags.history, historyOf(subject, outcome));
  if (tracer !== undefined) {
    const { nodes } = subject.open(run.settings, run.bug);
    const events = tracer.finish();
    if (flags.trace !== undefined) writeTrace(flags.trace, events, nodes, terminal);
    if (flags.svg !== undefined) writeDiagram(flags.svg, events, nodes);
  }
  terminal.write(flags.json === true ? oneJson(subject, run, outcome) : oneText(subject, run, outcome));
  return outcome.finding === undefined ? EXIT.fine : EXIT.failed;
}

/** @throws CliError if the protocol's clients record no history that `quorate judge` can read. */
function historyOf({ name }: Subject, { history }: Outcome): string {
  if (history !== undefined) return history;
  throw usage(
    isModule(name)
      ? '--history writes key-value histories; to judge your own, add "linearizable" to the module'
      : `--history is for raft, paxos and zab; the simulation of ${name} has its own checks, which --list shows`,
  );
}

function writeTrace(file: string, events: readonly TraceEvent[], nodes: readonly NodeId[], terminal: Terminal): void {
  if (file === "-") terminal.write(traceText(events, nodes));
  else writeFileSync(file, events.map((event) => `${JSON.stringify(event)}\n`).join(""));
}

function oneJson(subject: Subject, run: Run, outcome: Outcome): string {
  const { finding, steps, atMs, asked, served, marks } = outcome;
  const value = {
    run: encodeRun(run, subject),
    finding: finding ?? null,
    events: steps,
    virtualMs: atMs,
    asked,
    served,
    marks: Object.fromEntries(marks),
  };
  return `${JSON.stringify(value)}\n`;
}

function oneText(subject: Subject, run: Run, outcome: Outcome): string {
  const { finding, steps, atMs, served } = outcome;
  const size = `${steps} events in ${duration(atMs)} of virtual time; ${served} operations completed`;
  if (finding === undefined) return `${encodeRun(run, subject)}\nEvery invariant held: ${size}.\n`;
  const replay = replayCommand(subject, run);
  const see = `See:     quorate lab ${encodeRun(run, subject)}\n`;
  return `${findingText(subject, finding)}after ${size}\nReplay:  ${replay}\nShrink:  ${replay} --shrink\n${see}`;
}

/**
 * Parses `--shard`. For example, `2/8` is the second of eight shards.
 * @throws CliError if the text is invalid.
 */
function shardOf(text: string | undefined): Shard {
  if (text === undefined) return { index: 1, count: 1 };
  const [, index, count] = /^(\d{1,6})\/(\d{1,6})$/.exec(text) ?? [];
  const shard = { index: Number(index), count: Number(count) };
  if (shard.index >= 1 && shard.index <= shard.count) return shard;
  throw new CliError({ code: "usage", reason: `--shard ${text}: it must be i/n with 1 ≤ i ≤ n` });
}

function list(subject: Subject, terminal: Terminal): ExitStatus {
  const { paint } = terminal;
  const heading = (text: string): void => terminal.write(`\n${paint("bold", text)}\n`);
  terminal.write(`${subject.name}@${subject.version}: ${subject.summary}\n`);
  heading("Parameters (--set name=value)");
  const parameters = Object.entries(subject.parameters).map(([name, each]) => [
    name,
    String(each.fallback),
    `${each.min} to ${each.max}`,
    each.summary,
  ]);
  const columns = ["name", "usual", "allowed", "meaning"].map((title) => ({ title }));
  terminal.write(table(columns, parameters, paint));
  heading("Scenarios (--scenario)");
  const scenarios = SCENARIOS.map(({ name, summary }) => [name, summary]);
  terminal.write(table([{ title: "name" }, { title: "trouble" }], scenarios, paint));
  heading("Invariants");
  const invariants = subject.invariants().map(({ name, sentence }) => [name, sentence]);
  terminal.write(table([{ title: "invariant" }, { title: "promise" }], invariants, paint));
  heading("Bugs to plant (--bug)");
  const bugs = subject.bugs.map(({ name, sentence }) => [name, sentence]);
  terminal.write(table([{ title: "name" }, { title: "what it breaks" }], bugs, paint));
  return EXIT.fine;
}
