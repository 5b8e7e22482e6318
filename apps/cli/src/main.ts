/**
 * The `quorate` command: converts arguments into an exit status. Errors are printed as one line that begins with
 * `quorate: `; only bugs are printed with a stack. In a terminal, a second line points to the troubleshooting page.
 */

import { isError } from "@quorate/kernel";
import { helpAt, QuorateError } from "@quorate/calls";
import { warnOfUnknownVariables } from "@quorate/calls/node";
import { canonicalFlags } from "@quorate/serf/flags";
import { reasonOf } from "@quorate/server/settings";
import { type Command, CommanderError } from "commander";

import { CliError, EXIT, type ExitStatus } from "./errors.ts";
import { explain } from "./mistakes.ts";
import { program } from "./program.ts";
import { systemTerminal, type Terminal } from "./terminal/terminal.ts";

/**
 * Error classes whose messages are meant for the user. We match them by name, because importing their packages would
 * slow down startup.
 */
const EXPECTED = new Set(["ForeignChain", "HostError", "ListenError", "ServerError", "StorageError"]);

/** Runs a command and resolves to the process's exit status. */
export async function main(argv: readonly string[], terminal: Terminal = systemTerminal()): Promise<number> {
  warnOfUnknownVariables({ warn: (text) => terminal.warn(`quorate: ${text}`) });
  let root: Command | undefined;
  try {
    let status: ExitStatus = EXIT.fine;
    const args = argv[0] === "agent" ? canonicalFlags(argv) : withPassThrough(argv);
    root = program(args[0], terminal, (ended) => (status = ended));
    await root.parseAsync(args, { from: "user" });
    return status;
  } catch (error) {
    if (error instanceof CommanderError && root) return reportParserError(error, root, terminal);
    const status = reportError(error, terminal);
    // Print the link only in a terminal, because scripts expect the error to be the last line of the output.
    const help = terminal.interactive ? helpFor(error, status) : undefined;
    if (help !== undefined) terminal.warn(`See ${help}`);
    return status;
  }
}

/** Inserts `--` after `quorate etcd`, so that our parser passes every flag through to etcd's flag parser. */
function withPassThrough(argv: readonly string[]): readonly string[] {
  if (argv[0] === "help" && argv[1] === "etcd") return ["etcd", "--", "--help"];
  // The parser's own `help` reads only one word, and would describe `kv` when asked about `kv put`.
  if (argv[0] === "help" && argv.length > 2) return [...argv.slice(1), "--help"];
  return argv[0] === "etcd" ? ["etcd", "--", ...argv.slice(1)] : argv;
}

/**
 * Exits when writing to standard output fails. A closed pipe, as in `quorate kv get x --prefix | head`, counts as
 * success.
 */
export function onOutputError(error: NodeJS.ErrnoException): never {
  process.exit(error.code === "EPIPE" ? EXIT.fine : EXIT.failed);
}

function reportError(error: unknown, terminal: Terminal): ExitStatus {
  if (error instanceof CliError) {
    if (error.fault.code !== "reported") terminal.warn(`quorate: ${reasonOf(error)}`);
    return error.status;
  }
  if (error instanceof QuorateError || (isError(error) && EXPECTED.has(error.name))) {
    terminal.warn(`quorate: ${reasonOf(error)}`);
    return isWrongSetting(error) ? EXIT.usage : EXIT.failed;
  }
  // The lab throws these errors for a mistake in a user's protocol. Compare their names, because an error from a worker
  // thread loses its class.
  if (isError(error) && ["RunError", "AsyncCallbackError"].includes(error.name)) {
    terminal.warn(`quorate: ${reasonOf(error)}`);
    return EXIT.usage;
  }
  if (isFileError(error)) {
    terminal.warn(`quorate: cannot use ${error.path}: ${error.message}`);
    return EXIT.failed;
  }
  const stack = isError(error) ? error.stack : String(error);
  terminal.warn(`quorate: internal error: ${stack ?? "unknown"}`);
  return EXIT.bug;
}

/** Returns the entry of the troubleshooting page for an error, or undefined if its message needs no explanation. */
function helpFor(error: unknown, status: ExitStatus): string | undefined {
  if (error instanceof QuorateError) return error.help;
  const code = error instanceof CliError ? error.fault.code : undefined;
  if (status === EXIT.usage || code === "reported") return undefined;
  if (code === "unreachable") return helpAt("no-answer-from-the-cluster");
  if (isError(error) && EXPECTED.has(error.name)) return helpAt("a-node-does-not-start");
  return helpAt(`exit-status-${status}`);
}

/** Whether the error is a ServerError about an invalid, missing or unknown setting. */
function isWrongSetting(error: Error & { readonly data?: { readonly code?: unknown } }): boolean {
  return error.name === "ServerError" && ["setting", "usage"].includes(String(error.data?.code));
}

/** Whether the error is a file system error about a path. The user chose that path, so this is not a bug. */
function isFileError(error: unknown): error is NodeJS.ErrnoException & { path: string } {
  return isError(error) && "syscall" in error && "path" in error;
}

/**
 * Converts a parser error into an exit status. The parser also throws after `--help` and `--version`, with status 0.
 */
function reportParserError(error: CommanderError, root: Command, terminal: Terminal): ExitStatus {
  if (error.exitCode === 0) return EXIT.fine;
  // A command is missing, so the help was printed.
  if (error.code === "commander.help") return EXIT.usage;
  terminal.warn(`quorate: ${explain(error, root)}; see --help`);
  return EXIT.usage;
}
