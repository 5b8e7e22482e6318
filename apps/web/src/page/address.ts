/**
 * Parses the URL of one moment in a run. The part after the `#` is a line of `quorate replay`, such as
 * `#raft@1,nodes=5,seed=1,scenario=manual,until=2210,do=1200.crash.n1`, and browsers never send it to a server.
 */

import { decodeRun, type Run, RunError, subjectOf } from "@quorate/lab";

import { loadDisplay } from "../protocols/catalogue.ts";
import type { Display } from "../protocols/display.ts";

export interface LabRoute {
  readonly display: Display;
  readonly run: Run;
}

/**
 * Reads the part of an address after the `#`.
 * @throws RunError with the reason if it is invalid.
 */
export async function routeAt(hash: string): Promise<LabRoute> {
  const line = unescaped(hash.replace(/^#/, ""));
  const name = subjectOf(line);
  const display = await loadDisplay(name);
  if (display === undefined) {
    throw new RunError(
      `there is no picture of ${name}; give the run to quorate lab in a terminal, which draws its trace`,
    );
  }
  const run = decodeRun(line, display.subject);
  const { version } = display.subject;
  if (run.version !== version) {
    throw new RunError(`the run is of ${name}@${run.version}, but this is ${name}@${version}`);
  }
  return { display, run };
}

function unescaped(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    throw new RunError("a % in the address starts no character");
  }
}
