/** `quorate lab`: serves the lab's page on this machine, or writes its files. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, writeFileSync } from "node:fs";
import path from "node:path";

import { HttpPort, router } from "@quorate/http";
import { encodeRun, play, type Run, runOfSeed, shrink, type Subject, type TraceFile } from "@quorate/lab";
import { PICTURED, labRoutes, PAGE_HEADERS, pageFiles, readPageFile } from "@quorate/server/lab";

import { CliError, EXIT, type ExitStatus } from "../errors.ts";
import type { Terminal } from "../terminal/terminal.ts";
import { isModule } from "./modules.ts";
import { protocolOf, runFrom } from "./protocols.ts";
import { isTraceFile, readTrace, traceOf } from "./traces.ts";

export interface LabFlags {
  readonly out?: string;
  readonly port?: number;
  readonly open: boolean;
}

/**
 * How many seeds of a user's protocol are tried in search of a failure to show. It equals the default of `quorate
 * simulate`.
 */
const SEEDS = 100;

/** For each platform, the program that opens a URL in the user's browser. */
const OPENERS: Readonly<Partial<Record<NodeJS.Platform, readonly [string, ...string[]]>>> = {
  darwin: ["open"],
  linux: ["xdg-open"],
  win32: ["cmd", "/c", "start", ""],
};

/** @throws CliError for an invalid run, or if the page was not built. */
export async function lab(
  run: string | undefined,
  { out, port = 0, open }: LabFlags,
  terminal: Terminal,
): Promise<ExitStatus> {
  const view = run === undefined ? undefined : await viewOf(run);
  const hash = view === undefined ? "" : `#${view.address}`;
  const trace = view?.trace && JSON.stringify(view.trace);
  const routes = new Map(labRoutes("/"));
  if (routes.size === 0) {
    throw new CliError({ code: "usage", reason: "the page is not built; run npm start once" });
  }
  if (out !== undefined) {
    mkdirSync(out, { recursive: true });
    for (const name of pageFiles()) writeFileSync(path.join(out, name), readPageFile(name));
    if (trace !== undefined) writeFileSync(path.join(out, "trace.json"), trace);
    terminal.write(`Wrote ${out}: serve it with any web server${hash && `, and open index.html${hash}`}.\n`);
    return EXIT.fine;
  }
  if (trace !== undefined) {
    routes.set("/trace.json", {
      method: "GET",
      answer: () => ({ status: 200, type: "application/json", body: trace }),
    });
  }
  const stopped = Promise.race([once(process, "SIGINT"), once(process, "SIGTERM")]);
  const server = new HttpPort({ handler: router({ routes: () => routes, headers: PAGE_HEADERS }) });
  const address = await server.listen({ host: "127.0.0.1", port });
  const url = `http://127.0.0.1:${address.port}/${hash}`;
  terminal.write(`${url}\nCtrl-C stops the page.\n`);
  if (open) openBrowser(url);
  await stopped;
  await server.close();
  return EXIT.fine;
}

/**
 * Decides what the page shows for a protocol, a recorded simulation (a run), a module or a trace file.
 *
 * The page simulates the protocols that it has a picture of, so a URL fragment is enough for them. A run that a user
 * played by hand needs no prefix. Other runs get the prefix `run/`, which opens a view that explains them. Everything
 * else is simulated here, and the page draws its trace.
 * @throws CliError if `given` is invalid.
 */
export async function viewOf(given: string): Promise<{ readonly address: string; readonly trace?: TraceFile }> {
  if (PICTURED.includes(given)) return { address: given };
  if (isTraceFile(given)) return { address: "trace", trace: readTrace(given) };
  if (isModule(given) || !given.includes("@")) {
    const subject = await protocolOf(given);
    return { address: "trace", trace: traceOf(subject, runToShow(subject)) };
  }
  const { subject, run } = await runFrom(given);
  if (!PICTURED.includes(subject.name)) return { address: "trace", trace: traceOf(subject, run) };
  return { address: `${run.scenario === "manual" ? "" : "run/"}${encodeRun(run, subject)}` };
}

/**
 * Chooses the simulation to show. For a user's protocol, that is the first failing one, shrunk. If none fails, or if
 * the protocol is built in, it is the one with seed 1.
 */
function runToShow(subject: Subject): Run {
  for (let seed = 1; seed <= SEEDS && isModule(subject.name); seed++) {
    const run = runOfSeed(subject, seed, { given: {} });
    if (play(subject, run).finding !== undefined) return shrink(subject, run).run;
  }
  return runOfSeed(subject, 1, { given: {} });
}

/** Tries to open the URL in a browser. A failure is ignored, because the URL has also been printed. */
function openBrowser(url: string): void {
  const [program, ...args] = OPENERS[process.platform] ?? ["xdg-open"];
  const child = spawn(program, [...args, url], { detached: true, stdio: "ignore" });
  child.on("error", () => {});
  child.unref();
}
