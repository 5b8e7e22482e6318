/** `quorate lab`: serves the lab's page on this machine, or writes its files. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, writeFileSync } from "node:fs";
import path from "node:path";

import { HttpPort, router } from "@quorate/http";
import { encodeRun } from "@quorate/lab";
import { PICTURED, labRoutes, PAGE_HEADERS, pageFiles, readPageFile } from "@quorate/server/lab";

import { CliError, EXIT, type ExitStatus } from "../errors.ts";
import type { Terminal } from "../terminal/terminal.ts";
import { protocolOf, runFrom } from "./protocols.ts";

export interface LabFlags {
  readonly out?: string;
  readonly port?: number;
  readonly open: boolean;
}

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
  const hash = run === undefined ? "" : `#${await addressOf(run)}`;
  const routes = new Map(labRoutes("/"));
  if (routes.size === 0) {
    throw new CliError({ code: "usage", reason: "the page is not built; run npm start once" });
  }
  if (out !== undefined) {
    mkdirSync(out, { recursive: true });
    for (const name of pageFiles()) writeFileSync(path.join(out, name), readPageFile(name));
    terminal.write(`Wrote ${out}: serve it with any web server.\n`);
    return EXIT.fine;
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
 * Returns the URL fragment that opens a protocol or a recorded simulation (a run) in the lab's web page. A run that a
 * user played by hand in the browser needs no prefix. Other runs get the prefix `run/`, which opens a view that
 * explains them.
 * @throws CliError if the page cannot visualize the protocol.
 */
export async function addressOf(given: string): Promise<string> {
  if (PICTURED.includes(given)) return given;
  const { subject, run } = given.includes("@")
    ? await runFrom(given)
    : { subject: await protocolOf(given), run: undefined };
  if (run === undefined || !PICTURED.includes(subject.name)) {
    const reason = `the page has no picture of ${subject.name}; quorate replay --svg draws the steps of any run`;
    throw new CliError({ code: "usage", reason });
  }
  return `${run.scenario === "manual" ? "" : "run/"}${encodeRun(run, subject)}`;
}

/** Tries to open the URL in a browser. A failure is ignored, because the URL has also been printed. */
function openBrowser(url: string): void {
  const [program, ...args] = OPENERS[process.platform] ?? ["xdg-open"];
  const child = spawn(program, [...args, url], { detached: true, stdio: "ignore" });
  child.on("error", () => {});
  child.unref();
}
