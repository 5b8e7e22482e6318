/** `quorate tx list | show | resolve | participants | add | remove`. */

import * as v from "valibot";

import type { ClusterFlags } from "../cluster/endpoints.ts";
import { ask } from "../cluster/operate.ts";
import { CliError, EXIT, type ExitStatus } from "../errors.ts";
import { type Cell, table } from "../terminal/table.ts";
import type { Terminal } from "../terminal/terminal.ts";
import { duration } from "../terminal/units.ts";

export interface ResolveFlags extends ClusterFlags {
  readonly abandon?: string;
  readonly acknowledge?: boolean;
}

export interface AddFlags extends ClusterFlags {
  readonly passwordEnv?: string;
  readonly passwordFile?: string;
}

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
type Tx = v.InferOutput<typeof txSchema>;

const listSchema = v.object({
  transactions: v.array(txSchema),
  problems: v.record(v.string(), v.string()),
});
const participantsSchema = v.object({
  participants: v.array(
    v.object({ name: v.string(), type: v.string(), url: v.string(), secret: v.string() }),
  ),
});
const addedSchema = v.object({ warnings: v.array(v.string()) });

/** What a state of a branch means for an administrator. */
const ADVICE: Readonly<Record<string, string>> = {
  contrary:
    "ended against the decision: correct the data by hand, then run quorate tx resolve with --acknowledge",
  forgotten: "prepared, but decided too long ago: end it by hand at the participant",
};

/** @throws CliError if no node answers. Exits with 1 while something needs attention. */
export async function list(flags: ClusterFlags, terminal: Terminal): Promise<ExitStatus> {
  const { transactions, problems } = await ask(flags, "/transactions/list", {}, listSchema);
  if (flags.json === true) terminal.write(`${JSON.stringify({ transactions, problems })}\n`);
  else {
    terminal.write(
      transactions.length === 0 ? "no transaction is in doubt\n" : text(transactions, terminal),
    );
    for (const [name, reason] of Object.entries(problems)) {
      terminal.write(`${terminal.paint("red", "cannot ask")} ${name}: ${reason}\n`);
    }
  }
  return transactions.length + Object.keys(problems).length === 0 ? EXIT.fine : EXIT.failed;
}

/** @throws CliError as {@link list}. */
export async function show(
  tx: string,
  flags: ClusterFlags,
  terminal: Terminal,
): Promise<ExitStatus> {
  return print(await ask(flags, "/transactions/show", { tx }, txSchema), flags, terminal);
}

/** @throws CliError as {@link list}, or if the transaction cannot be resolved so. */
export async function resolve(
  tx: string,
  flags: ResolveFlags,
  terminal: Terminal,
): Promise<ExitStatus> {
  const { abandon, acknowledge = false } = flags;
  if (abandon !== undefined) {
    await ask(flags, "/transactions/abandon", { tx, participant: abandon }, v.unknown());
  }
  if (acknowledge) await ask(flags, "/transactions/acknowledge", { tx }, v.unknown());
  const path = abandon === undefined && !acknowledge ? "resolve" : "show";
  return print(await ask(flags, `/transactions/${path}`, { tx }, txSchema), flags, terminal);
}

/** @throws CliError as {@link list}. */
export async function participants(flags: ClusterFlags, terminal: Terminal): Promise<ExitStatus> {
  const { participants: all } = await ask(
    flags,
    "/transactions/participants",
    {},
    participantsSchema,
  );
  if (flags.json === true) terminal.write(`${JSON.stringify({ participants: all })}\n`);
  else {
    const titles = ["NAME", "TYPE", "ADDRESS", "PASSWORD"].map((title) => ({ title }));
    const rows = all.map(({ name, type, url, secret }) => [name, type, url, secret || "-"]);
    terminal.write(table(titles, rows, terminal.paint));
  }
  return EXIT.fine;
}

/** @throws CliError as {@link list}, or if the participant cannot take part in transactions. */
export async function add(
  name: string,
  url: string,
  flags: AddFlags,
  terminal: Terminal,
): Promise<ExitStatus> {
  const { passwordEnv, passwordFile } = flags;
  if (passwordEnv !== undefined && passwordFile !== undefined) {
    const reason = "--password-env and --password-file exclude each other";
    throw new CliError({ code: "usage", reason });
  }
  const file = passwordFile === undefined ? "" : `file:${passwordFile}`;
  const secret = passwordEnv === undefined ? file : `env:${passwordEnv}`;
  const body = { name, type: typeOf(url), url, secret };
  const { warnings } = await ask(flags, "/transactions/register", body, addedSchema);
  for (const warning of warnings) terminal.warn(`warning: ${name}: ${warning}`);
  terminal.write(flags.json === true ? `${JSON.stringify(body)}\n` : `${name} takes part now\n`);
  return EXIT.fine;
}

/** @throws CliError as {@link list}, or while a transaction may have to end there. */
export async function remove(
  name: string,
  flags: RemoveFlags,
  terminal: Terminal,
): Promise<ExitStatus> {
  await ask(flags, "/transactions/unregister", { name, force: flags.force }, v.unknown());
  if (flags.force === true) {
    terminal.warn(
      `warning: prepared branches at ${name} keep their locks: if it returns, run quorate tx add with the same name within a day, and recovery ends them`,
    );
  }
  terminal.write(flags.json === true ? "{}\n" : `${name} was removed\n`);
  return EXIT.fine;
}

function typeOf(url: string): string {
  const scheme = /^([a-z]+):/.exec(url)?.[1] ?? "";
  const types = {
    postgres: "postgres",
    postgresql: "postgres",
    mysql: "mariadb",
    mariadb: "mariadb",
    quorate: "keyspace",
    quorates: "keyspace",
  };
  const type = new Map(Object.entries({ ...types, http: "http", https: "http" })).get(scheme);
  if (type !== undefined) return type;
  const reason = `${url} must begin with postgres:, mysql:, http:, https:, quorate: or quorates:`;
  throw new CliError({ code: "usage", reason });
}

function print(tx: Tx, flags: ClusterFlags, terminal: Terminal): ExitStatus {
  terminal.write(flags.json === true ? `${JSON.stringify(tx)}\n` : text([tx], terminal));
  return EXIT.fine;
}

function text(transactions: readonly Tx[], { paint }: Terminal): string {
  const now = Date.now();
  const rows = transactions.map(
    ({ tx, state, decidedMs, deadlineMs, branches }): readonly Cell[] => {
      const age =
        decidedMs === null
          ? deadlineMs > now
            ? `until ${new Date(deadlineMs).toISOString()}`
            : "-"
          : duration(Math.max(0, now - decidedMs));
      const list = branches.map((branch) => `${branch.participant} ${branch.state}`);
      return [tx, state, age, list.join(", ")];
    },
  );
  const titles = ["TRANSACTION", "OUTCOME", "DECIDED", "BRANCHES"].map((title) => ({ title }));
  const states = new Set(
    transactions.flatMap(({ state, branches }) => [
      state,
      ...branches.map((branch) => branch.state),
    ]),
  );
  const advice = [...states].flatMap((state) => {
    const line = ADVICE[state];
    return line === undefined ? [] : [`${state}: ${line}\n`];
  });
  return table(titles, rows, paint) + advice.join("");
}
