/** `quorate doctor`: finds problems before they cause an outage, and suggests a fix for each. */

import { HTTP } from "@quorate/server/settings";

import { type ClusterFlags, endpointsOf } from "../cluster/endpoints.ts";
import { EXIT, type ExitStatus } from "../errors.ts";
import { survey } from "../status/survey.ts";
import type { Terminal } from "../terminal/terminal.ts";
import { type Diagnosis, diagnose } from "./checks.ts";

/**
 * Runs all checks and prints their results. The exit status is 1 if any check finds a problem.
 * @throws CliError if no node answers.
 */
export async function doctor(flags: ClusterFlags, terminal: Terminal): Promise<ExitStatus> {
  const checks = diagnose(await survey(endpointsOf(flags, HTTP)));
  const isWell = checks.every(({ findings }) => findings.length === 0);
  const lines = checks.flatMap((check) => linesOf(check, terminal.paint));
  terminal.write(`${flags.json === true ? JSON.stringify({ isWell, checks }) : lines.join("\n")}\n`);
  return isWell ? EXIT.fine : EXIT.failed;
}

function linesOf({ name, summary, findings }: Diagnosis, paint: Terminal["paint"]): readonly string[] {
  const title = name.padEnd(12);
  if (findings.length === 0) return [`${paint("green", "ok  ")}  ${title}  ${summary}`];
  return findings.flatMap(({ problem, remedy }) => [
    `${paint("yellow", "WARN")}  ${title}  ${problem}`,
    `${" ".repeat(title.length + 8)}remedy: ${remedy}`,
  ]);
}
