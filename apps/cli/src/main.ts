/**
 * The `quorate` command: converts arguments into an exit status. Errors are printed as one line that begins with
 * `quorate: `; only bugs are printed with a stack.
 */

import { QuorateError } from "@quorate/calls";
import { canonicalFlags } from "@quorate/serf/flags";
import { reasonOf } from "@quorate/server/settings";
import { CommanderError } from "commander";

import { type CliError, EXIT, type ExitStatus } from "./errors.ts";
import { program } from "./program.ts";
import { systemTerminal, type Terminal } from "./terminal/terminal.ts";

/** Errors with a message for the user. They are identified by name, since importing their packages takes time. */
const EXPECTED = new Set([
  "ForeignChain",
  "HostError",
  "ListenError",
  "ServerError",
  "StorageError",
]);

/** Runs a command and resolves to the process's exit status. */
export async function main(
  argv: readonly string[],
  terminal: Terminal = systemTerminal(),
): Promise<number> {
  try {
    let status: ExitStatus = EXIT.fine;
    const args = argv[0] === "agent" ? canonicalFlags(argv) : withoutOwnFlags(argv);
    await program(args[0], terminal, (ended) => (status = ended)).parseAsync(args, {
      from: "user",
    });
    return status;
  } catch (error) {
    return conclude(error, terminal);
  }
}

/** The flags of `quorate etcd` are those of etcd, all of them. */
function withoutOwnFlags(argv: readonly string[]): readonly string[] {
  if (argv[0] === "help" && argv[1] === "etcd") return ["etcd", "--", "--help"];
  return argv[0] === "etcd" ? ["etcd", "--", ...argv.slice(1)] : argv;
}

/** Standard output was closed, for example by `quorate kv get x --prefix | head`. */
export function onOutputError(error: NodeJS.ErrnoException): never {
  process.exit(error.code === "EPIPE" ? EXIT.fine : EXIT.failed);
}

function conclude(error: unknown, terminal: Terminal): ExitStatus {
  if (error instanceof CommanderError) return concludeParsing(error, terminal);
  if (isCliError(error)) {
    if (error.fault.code !== "reported") terminal.warn(`quorate: ${reasonOf(error)}`);
    return error.status;
  }
  if (error instanceof QuorateError || (error instanceof Error && EXPECTED.has(error.name))) {
    terminal.warn(`quorate: ${reasonOf(error)}`);
    return isWrongSetting(error) ? EXIT.usage : EXIT.failed;
  }
  if (isFileError(error)) {
    terminal.warn(`quorate: cannot use ${error.path}: ${error.message}`);
    return EXIT.failed;
  }
  const stack = error instanceof Error ? error.stack : String(error);
  terminal.warn(`quorate: internal error: ${stack ?? "unknown"}`);
  return EXIT.bug;
}

/** Commands that are not in the bundle of this module have a class of their own. See tools/bundle.mjs. */
function isCliError(error: unknown): error is CliError {
  return error instanceof Error && error.name === "CliError";
}

/** A ServerError about the value of a setting, or about a missing or unknown one. */
function isWrongSetting(error: Error & { readonly data?: { readonly code?: unknown } }): boolean {
  return error.name === "ServerError" && ["setting", "usage"].includes(String(error.data?.code));
}

/** An error of the file system about a path, which the user has chosen. */
function isFileError(error: unknown): error is NodeJS.ErrnoException & { path: string } {
  return error instanceof Error && "syscall" in error && "path" in error;
}

/** The parser also ends `--help` and `--version` with an error of status 0. */
function concludeParsing(error: CommanderError, terminal: Terminal): ExitStatus {
  if (error.exitCode === 0) return EXIT.fine;
  // A command is missing, so the help was printed.
  if (error.code === "commander.help") return EXIT.usage;
  const line = reasonOf(error)
    .replace(/^error: /, "")
    .replace(/\(Did you mean (.*)\?\)$/, "(did you mean $1?)");
  terminal.warn(`quorate: ${line}; see --help`);
  return EXIT.usage;
}
