/** `quorate exam`: mutation testing. Prints each planted bug and the run that found it. */

import { builtFile } from "@quorate/net/built-file";
import { availableParallelism } from "node:os";
import { Worker } from "node:worker_threads";

import { EXAM_BUDGET, type Subject } from "@quorate/lab";

import { CliError, EXIT, type ExitStatus } from "../errors.ts";
import { type Cell, table } from "../terminal/table.ts";
import type { Terminal } from "../terminal/terminal.ts";
import type { SearchResult, BugSearch } from "./exam-worker.ts";
import { checkBug, LAB_HINT, protocolOf } from "./protocols.ts";

export interface ExamFlags {
  readonly bug?: string;
  readonly budget?: number;
  readonly shrink?: boolean;
  readonly jobs?: number;
  readonly json?: boolean;
}

/** @throws CliError for an unknown protocol or bug. */
export async function exam(protocol: string, flags: ExamFlags, terminal: Terminal): Promise<ExitStatus> {
  const subject = await protocolOf(protocol);
  checkBug(subject, flags.bug);
  if (subject.bugs.length === 0) {
    throw new CliError({ code: "usage", reason: `${protocol} has no planted bugs to find; list some under "bugs"` });
  }
  const bugs = subject.bugs.map(({ name }) => name).filter((name) => name === (flags.bug ?? name));
  const results = new Map<string, SearchResult>();
  const live = terminal.interactive && flags.json !== true;
  await searchInThreads(subject, bugs, flags, (result) => {
    results.set(result.bug, result);
    if (flags.json === true) terminal.write(`${JSON.stringify(result)}\n`);
    if (live) terminal.write(`\r\u001B[K${results.size}/${bugs.length} bugs, last: ${result.bug}`);
  });
  if (live) terminal.write("\r\u001B[K");
  const all = bugs.flatMap((name) => results.get(name) ?? []);
  if (flags.json !== true) terminal.write(report(protocol, all, terminal));
  return all.every((result) => result.found) ? EXIT.fine : EXIT.failed;
}

/** Assigns the bugs to worker threads, one at a time. */
async function searchInThreads(
  subject: Subject,
  bugs: readonly string[],
  flags: ExamFlags,
  onResult: (result: SearchResult) => void,
): Promise<void> {
  const left = [...bugs];
  const jobs = Math.min(flags.jobs ?? availableParallelism(), bugs.length);
  const work = (): Promise<void> =>
    new Promise((resolve, reject) => {
      const worker = new Worker(builtFile("exam-worker.js"));
      const next = (): void => {
        const bug = left.shift();
        if (bug === undefined) return void worker.terminate();
        const search: BugSearch = {
          protocol: subject.name,
          bug,
          budget: flags.budget ?? EXAM_BUDGET,
          shrink: flags.shrink !== false,
        };
        // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a thread, not a window
        worker.postMessage(search);
      };
      worker.on("message", (result: SearchResult) => {
        onResult(result);
        next();
      });
      worker.on("error", reject);
      worker.on("exit", () => resolve());
      next();
    });
  await Promise.all(Array.from({ length: jobs }, work));
}

function report(protocol: string, results: readonly SearchResult[], { paint }: Terminal): string {
  const columns = [
    { title: "bug" },
    { title: "found by" },
    { title: "seed", align: "right" },
    { title: "events", align: "right" },
    { title: "broke" },
    { title: "decisions" },
  ] as const;
  const rows = results.map((result): readonly Cell[] => {
    const { bug, events, found, by, model, states, path, scenario, seed, invariant } = result;
    const { from, to } = result;
    if (!found) return [bug, { text: "missed", colour: "red" }, "", String(events)];
    if (by === "checker") {
      return [bug, `checker: ${model}`, "", String(events), invariant ?? "", `${states} states`];
    }
    const shrunk = to === undefined ? "" : `${from} to ${to}`;
    const size = path === undefined ? shrunk : `${shrunk}; checker: ${path} steps`;
    return [bug, scenario ?? "", String(seed), String(events), invariant ?? "", size];
  });
  const runs = results
    .filter(({ found }) => found)
    .map(({ bug, sentence, run, path }) => {
      // The model checker's counterexample is already as short as possible. To see it again, the user repeats the
      // search with `check` instead of using `replay`.
      const again = run === undefined || path !== undefined ? `check ${protocol} --bug ${bug}` : `replay ${run}`;
      return `\n${paint("bold", bug)}: ${sentence}\n  quorate ${again}\n`;
    });
  const found = results.filter((result) => result.found).length;
  const verdict = paint(found === results.length ? "green" : "red", `${found} of ${results.length} bugs found.`);
  const hint = runs.some((each) => each.includes("quorate replay")) ? LAB_HINT : "";
  return `${table(columns, rows, paint)}${runs.join("")}${hint}\n${verdict}\n`;
}
