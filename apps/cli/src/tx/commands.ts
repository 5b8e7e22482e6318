/** `quorate tx list | show | resolve`. */

import { messageOf } from "@quorate/kernel";
import { Administration } from "@quorate/transactions";

import { CliError, EXIT, type ExitStatus } from "../errors.ts";
import { type Cell, table } from "../terminal/table.ts";
import type { Terminal } from "../terminal/terminal.ts";

export interface TxFlags {
  /** Each participant as `NAME=URL`. */
  readonly participant?: readonly string[];
  readonly json?: boolean;
  readonly acknowledge?: boolean;
}

export interface PasswordFlags {
  readonly passwordEnv?: string;
  readonly passwordFile?: string;
}

type Tx = Awaited<ReturnType<Administration["show"]>>;

/** Advice for the administrator, by the state of a transaction's branch. */
const ADVICE: Readonly<Record<string, string>> = {
  contrary:
    "heuristic outcome, contrary to the decision: correct the data by hand, then run quorate tx resolve with --acknowledge",
  forgotten: "prepared, but its decision has been forgotten: commit or roll it back by hand at the participant",
  undecidable:
    "prepared, but none of these databases decides it: give the right address, or restore the deciding database; if that is lost, commit or roll the branch back by hand",
};

/**
 * Lists the transactions that are in doubt. The exit status is 1 if there are any, or if a participant cannot be
 * queried.
 * @throws CliError if the participants are missing or invalid.
 */
export async function list(flags: TxFlags, terminal: Terminal): Promise<ExitStatus> {
  const { transactions, problems } = await atParticipants(flags, (own) => own.list());
  if (flags.json === true) terminal.write(`${JSON.stringify({ transactions, problems })}\n`);
  else {
    terminal.write(transactions.length === 0 ? "no transaction is in doubt\n" : text(transactions, terminal));
    for (const [name, reason] of Object.entries(problems)) {
      terminal.write(`${terminal.paint("red", "cannot ask")} ${name}: ${reason}\n`);
    }
  }
  return transactions.length + Object.keys(problems).length === 0 ? EXIT.fine : EXIT.failed;
}

/** @throws CliError as {@link list}. */
export async function show(tx: string, flags: TxFlags, terminal: Terminal): Promise<ExitStatus> {
  return print(await atParticipants(flags, (own) => own.show(tx)), flags, terminal);
}

/** @throws CliError as {@link list}, or if the transaction cannot be resolved in the requested way. */
export async function resolve(tx: string, flags: TxFlags, terminal: Terminal): Promise<ExitStatus> {
  const view = await atParticipants(flags, (own) => (flags.acknowledge ? own.acknowledge(tx) : own.resolve(tx)));
  return print(view, flags, terminal);
}

/** Runs a command against the participants that the flags or the environment name. */
async function atParticipants<T>(flags: TxFlags, command: (own: Administration) => Promise<T>): Promise<T> {
  const pairs = flags.participant ?? process.env["QUORATE_PARTICIPANTS"]?.match(/\S+/g) ?? [];
  if (pairs.length === 0) {
    const reason = "give each of the application's participants as --participant NAME=URL, or in QUORATE_PARTICIPANTS";
    throw new CliError({ code: "usage", reason });
  }
  const entries = pairs.map((pair) => {
    const [, name, url] = /^([^=:]+)=(.*)$/.exec(pair) ?? [];
    if (name === undefined) throw new CliError({ code: "usage", reason: "a participant must be given as NAME=URL" });
    // The server would get the second URL as a database's name, and quote it, with its password, in an error.
    if (url!.split("://").length <= 2) return [name, url!] as const;
    const reason = `the address of ${name} contains a second URL: repeat --participant, or separate the entries of QUORATE_PARTICIPANTS with spaces`;
    throw new CliError({ code: "usage", reason });
  });
  const own = orUsage(() => new Administration(Object.fromEntries(entries)));
  try {
    return await command(own);
  } catch (error) {
    const endpoint = entries.map(([name]) => name).join(",");
    throw new CliError({ code: "refused", endpoint, reason: messageOf(error) });
  } finally {
    await own.close();
  }
}

export function secretOf({ passwordEnv, passwordFile }: PasswordFlags): string {
  if (passwordEnv !== undefined && passwordFile !== undefined) {
    const reason = "--password-env and --password-file cannot be used together";
    throw new CliError({ code: "usage", reason });
  }
  if (passwordEnv !== undefined) return `env:${passwordEnv}`;
  return passwordFile === undefined ? "" : `file:${passwordFile}`;
}

export function orUsage<T>(parse: () => T): T {
  try {
    return parse();
  } catch (error) {
    throw new CliError({ code: "usage", reason: messageOf(error) });
  }
}

function print(tx: Tx, flags: TxFlags, terminal: Terminal): ExitStatus {
  terminal.write(flags.json === true ? `${JSON.stringify(tx)}\n` : text([tx], terminal));
  return EXIT.fine;
}

function text(transactions: readonly Tx[], { paint }: Terminal): string {
  const now = Date.now();
  const rows = transactions.map(({ tx, state, deadlineMs, branches }): readonly Cell[] => {
    const deadline = deadlineMs > now ? new Date(deadlineMs).toISOString() : "passed";
    const list = branches.map((branch) => `${branch.participant} ${branch.state}`);
    return [tx, state, deadline, list.join(", ")];
  });
  const titles = ["TRANSACTION", "OUTCOME", "DEADLINE", "BRANCHES"].map((title) => ({ title }));
  const states = new Set(
    transactions.flatMap(({ state, branches }) => [state, ...branches.map((branch) => branch.state)]),
  );
  const advice = [...states].flatMap((state) => {
    const line = ADVICE[state];
    return line === undefined ? [] : [`${state}: ${line}\n`];
  });
  return table(titles, rows, paint) + advice.join("");
}
