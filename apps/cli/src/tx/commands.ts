/** `quorate tx list | show | resolve | participants | add | remove`. */

import { messageOf } from "@quorate/kernel";
import { Administration, typeOf } from "@quorate/transactions";
import * as v from "valibot";

import type { ClusterFlags } from "../cluster/endpoints.ts";
import { ask } from "../cluster/operate.ts";
import { CliError, EXIT, type ExitStatus } from "../errors.ts";
import { type Cell, table } from "../terminal/table.ts";
import type { Terminal } from "../terminal/terminal.ts";
import { duration } from "../terminal/units.ts";

export interface InspectFlags extends ClusterFlags {
  /** Each participant as `NAME=URL`, for applications that run transactions without a cluster. */
  readonly participant?: readonly string[];
}

export interface ResolveFlags extends InspectFlags {
  readonly abandon?: string;
  readonly acknowledge?: boolean;
}

export interface PasswordFlags {
  readonly passwordEnv?: string;
  readonly passwordFile?: string;
}

export interface AddFlags extends ClusterFlags, PasswordFlags {}

export interface RemoveFlags extends ClusterFlags {
  readonly force?: boolean;
}

const txSchema = v.object({
  tx: v.string(),
  state: v.string(),
  decidedMs: v.nullable(v.number()),
  deadlineMs: v.number(),
  branches: v.array(v.object({ participant: v.string(), state: v.string() })),
});
type Tx = Awaited<ReturnType<Administration["show"]>> | v.InferOutput<typeof txSchema>;

const listSchema = v.object({ transactions: v.array(txSchema), problems: v.record(v.string(), v.string()) });
const participantsSchema = v.object({
  participants: v.array(v.object({ name: v.string(), type: v.string(), url: v.string(), secret: v.string() })),
});
const addedSchema = v.object({ warnings: v.array(v.string()) });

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
 * @throws CliError if no node answers.
 */
export async function list(flags: InspectFlags, terminal: Terminal): Promise<ExitStatus> {
  const { transactions, problems } =
    (await withoutCluster(flags, (own) => own.list())) ?? (await ask(flags, "/transactions/list", {}, listSchema));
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
export async function show(tx: string, flags: InspectFlags, terminal: Terminal): Promise<ExitStatus> {
  const view = await withoutCluster(flags, (own) => own.show(tx));
  return print(view ?? (await ask(flags, "/transactions/show", { tx }, txSchema)), flags, terminal);
}

/** @throws CliError as {@link list}, or if the transaction cannot be resolved in the requested way. */
export async function resolve(tx: string, flags: ResolveFlags, terminal: Terminal): Promise<ExitStatus> {
  const { abandon, acknowledge = false } = flags;
  const view = await withoutCluster(flags, async (own) => {
    if (abandon === undefined) return acknowledge ? own.acknowledge(tx) : own.resolve(tx);
    throw new Error(`--abandon needs a cluster: without one, remove ${abandon} from the participants`);
  });
  if (view !== undefined) return print(view, flags, terminal);
  if (abandon !== undefined) {
    await ask(flags, "/transactions/abandon", { tx, participant: abandon }, v.unknown());
  }
  if (acknowledge) await ask(flags, "/transactions/acknowledge", { tx }, v.unknown());
  const path = abandon === undefined && !acknowledge ? "resolve" : "show";
  return print(await ask(flags, `/transactions/${path}`, { tx }, txSchema), flags, terminal);
}

/** @throws CliError as {@link list}. */
export async function participants(flags: ClusterFlags, terminal: Terminal): Promise<ExitStatus> {
  const { participants: all } = await ask(flags, "/transactions/participants", {}, participantsSchema);
  if (flags.json === true) terminal.write(`${JSON.stringify({ participants: all })}\n`);
  else {
    const titles = ["NAME", "TYPE", "ADDRESS", "PASSWORD"].map((title) => ({ title }));
    const rows = all.map(({ name, type, url, secret }) => [name, type, url, secret || "-"]);
    terminal.write(table(titles, rows, terminal.paint));
  }
  return EXIT.fine;
}

/** @throws CliError as {@link list}, or if the participant cannot take part in transactions. */
export async function add(name: string, url: string, flags: AddFlags, terminal: Terminal): Promise<ExitStatus> {
  const body = { name, type: orUsage(() => typeOf(name, url)), url, secret: secretOf(flags) };
  const { warnings } = await ask(flags, "/transactions/register", body, addedSchema);
  for (const warning of warnings) terminal.warn(`warning: ${name}: ${warning}`);
  terminal.write(flags.json === true ? `${JSON.stringify(body)}\n` : `${name} takes part now\n`);
  return EXIT.fine;
}

/** @throws CliError as {@link list}, or if the participant may still have an unfinished transaction. */
export async function remove(name: string, flags: RemoveFlags, terminal: Terminal): Promise<ExitStatus> {
  await ask(flags, "/transactions/unregister", { name, force: flags.force }, v.unknown());
  if (flags.force === true) {
    terminal.warn(
      `warning: prepared branches at ${name} keep their locks: if it returns, run quorate tx add with the same name within a day, and recovery ends them`,
    );
  }
  terminal.write(flags.json === true ? "{}\n" : `${name} was removed\n`);
  return EXIT.fine;
}

/**
 * Runs a command directly against the participants named by the flags or the environment. Resolves to undefined if the
 * command should go to a cluster instead.
 */
async function withoutCluster<T>(
  flags: InspectFlags,
  command: (own: Administration) => Promise<T>,
): Promise<T | undefined> {
  const hasCluster = (flags.endpoints ?? flags.portBase ?? flags.dataDir) !== undefined;
  if (hasCluster && flags.participant !== undefined) {
    throw new CliError({
      code: "usage",
      reason: "--participant cannot be used together with the flags that address a cluster",
    });
  }
  const pairs = flags.participant ?? process.env["QUORATE_PARTICIPANTS"]?.match(/\S+/g) ?? [];
  if (hasCluster || pairs.length === 0) return undefined;
  const entries = pairs.map((pair) => {
    const [, name, url] = /^([^=:]+)=(.*)$/.exec(pair) ?? [];
    if (name !== undefined) return [name, url!] as const;
    throw new CliError({ code: "usage", reason: "a participant must be given as NAME=URL" });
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

function print(tx: Tx, flags: ClusterFlags, terminal: Terminal): ExitStatus {
  terminal.write(flags.json === true ? `${JSON.stringify(tx)}\n` : text([tx], terminal));
  return EXIT.fine;
}

function text(transactions: readonly Tx[], { paint }: Terminal): string {
  const now = Date.now();
  const rows = transactions.map(({ tx, state, decidedMs, deadlineMs, branches }): readonly Cell[] => {
    const age =
      decidedMs === null
        ? deadlineMs > now
          ? `until ${new Date(deadlineMs).toISOString()}`
          : "-"
        : duration(Math.max(0, now - decidedMs));
    const list = branches.map((branch) => `${branch.participant} ${branch.state}`);
    return [tx, state, age, list.join(", ")];
  });
  const titles = ["TRANSACTION", "OUTCOME", "DECIDED", "BRANCHES"].map((title) => ({ title }));
  const states = new Set(
    transactions.flatMap(({ state, branches }) => [state, ...branches.map((branch) => branch.state)]),
  );
  const advice = [...states].flatMap((state) => {
    const line = ADVICE[state];
    return line === undefined ? [] : [`${state}: ${line}\n`];
  });
  return table(titles, rows, paint) + advice.join("");
}
