/** `quorate jobs`. */

import { connect, type JobStatus, type Quorate, QuorateError } from "@quorate/client";
import { scheduleText } from "@quorate/client/jobs";

import { type ClientFlags, targetOf } from "../cluster/target.ts";
import { CliError, EXIT, type ExitStatus } from "../errors.ts";
import { type Cell, table } from "../terminal/table.ts";
import type { Terminal } from "../terminal/terminal.ts";
import { duration } from "../terminal/units.ts";
import { TIMEOUT_MS } from "./named-lock.ts";

const COLUMNS = ["JOB", "SCHEDULE", "LAST DUE", "OUTCOME", "DURATION", "INSTANCE", "NEXT DUE", "ERROR"].map(
  (title) => ({ title }),
);

export async function listJobs(prefix: string = "", flags: ClientFlags, terminal: Terminal): Promise<ExitStatus> {
  await using q = clientFor(flags);
  const jobs = await q.jobs({ prefix });
  terminal.write(
    flags.json === true ? `${JSON.stringify(jobs)}\n` : table(COLUMNS, jobs.flatMap(rowsOf), terminal.paint),
  );
  return EXIT.fine;
}

export async function retireJob(name: string, flags: ClientFlags, terminal: Terminal): Promise<ExitStatus> {
  if (name === "") throw new CliError({ code: "usage", reason: "--retire needs the name of a job" });
  await using q = clientFor(flags);
  if (!(await q.retireJob(name))) throw new QuorateError("refused", `no job of every has the name ${name}`);
  terminal.write(`${name} was retired\n`);
  return EXIT.fine;
}

function clientFor(flags: ClientFlags): Quorate {
  const { protocol, url, options } = targetOf(flags);
  if (protocol === "chubby") throw new CliError({ code: "usage", reason: "Chubby has no scheduled jobs" });
  return connect(url, { ...options, timeoutMs: TIMEOUT_MS });
}

/** Returns a row with the job's last run, and a second one if a run is in progress. */
function rowsOf({ name, schedule, nextDue, lastRun, running }: JobStatus): readonly (readonly Cell[])[] {
  const runs: (readonly Cell[])[] = [];
  if (lastRun !== undefined) {
    const { due, outcome, durationMs, instance } = lastRun;
    const result: Cell = outcome === "succeeded" ? outcome : { text: outcome, colour: "red" };
    runs.push([timeOf(due), result, durationMs === undefined ? "" : duration(durationMs), shortened(instance)]);
  }
  if (running !== undefined) {
    const { due, startedAt, instance } = running;
    runs.push([timeOf(due), "running", duration(Math.max(0, Date.now() - startedAt)), shortened(instance)]);
  }
  const [first = ["", "no run yet", "", ""], second] = runs;
  return [
    [shortened(name), scheduleText(schedule), ...first, nextCell(nextDue), shortened(lastRun?.error ?? "")],
    ...(second ? [["", "", ...second]] : []),
  ];
}

function nextCell(nextDue: number): Cell {
  if (nextDue === Infinity) return "paused";
  const lateMs = Date.now() - nextDue;
  return lateMs < 1000 ? timeOf(nextDue) : { text: `${timeOf(nextDue)} (${duration(lateMs)} ago)`, colour: "red" };
}

function timeOf(ms: number): string {
  return new Date(ms).toISOString().replace(".000Z", "Z");
}

function shortened(text: string): string {
  return text.slice(0, 100);
}
