/** `quorate lab`: serves the lab's page on this machine, or writes its files. */

import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, writeFileSync } from "node:fs";
import path from "node:path";

import { HttpPort, router } from "@quorate/http";
import { labRoutes, PAGE_HEADERS, pageFiles, readPageFile } from "@quorate/server/lab";
import { catalogue } from "@quorate/specs";

import { CliError, EXIT, type ExitStatus } from "../errors.ts";
import type { Terminal } from "../terminal/terminal.ts";
import { runFrom } from "./protocols.ts";

export interface LabFlags {
  readonly out?: string;
  readonly port?: number;
  readonly open: boolean;
}

/** Programs that open an address in the browser of the user. */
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
  if (run !== undefined && !catalogue.includes((await runFrom(run)).subject)) {
    const reason = "the page shows only protocols; use quorate replay for a run of a service";
    throw new CliError({ code: "usage", reason });
  }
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
  const url = `http://127.0.0.1:${address.port}/${run === undefined ? "" : `#${run}`}`;
  terminal.write(`${url}\nCtrl-C stops the page.\n`);
  if (open) openBrowser(url);
  await stopped;
  await server.close();
  return EXIT.fine;
}

/** Without a browser, the printed address must do. */
function openBrowser(url: string): void {
  const [program, ...args] = OPENERS[process.platform] ?? ["xdg-open"];
  const child = spawn(program, [...args, url], { detached: true, stdio: "ignore" });
  child.on("error", () => {});
  child.unref();
}
