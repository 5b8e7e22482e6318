/** The command line of `quorate tx`. */

import type { Command } from "commander";

import { overHttp } from "../cluster/flags.ts";
import { addDefault } from "../default-command.ts";
import type { ExitStatus } from "../errors.ts";
import type { Terminal } from "../terminal/terminal.ts";

export function addTx(root: Command, terminal: Terminal, onEnd: (status: ExitStatus) => void): void {
  const load = () => import("./commands.ts");
  const tx = root
    .command("tx")
    .description("show and resolve atomic transactions, and register their participants")
    .addHelpText(
      "after",
      `
Examples:
  quorate tx list --participant orders=postgres://app@db1/shop --participant stock=mysql://app@db2/stock
  quorate tx add orders postgres://app@db1:5432/orders --password-env ORDERS_PASSWORD
  quorate tx add billing http://billing:8080/transactions
  quorate tx add eu quorate://eu1:7500,eu2:7500,eu3:7500/etcd
  quorate tx list
  quorate tx resolve q.k3v9x.mfw3k8zq.7c1e`,
    );
  inBothModes(addDefault(tx, "list").description("list transactions that are unfinished at some participant")).action(
    async (flags) => onEnd(await (await load()).list(flags, terminal)),
  );
  inBothModes(tx.command("show <transaction>").description("show the outcome and branches of a transaction")).action(
    async (id, flags) => onEnd(await (await load()).show(id, flags, terminal)),
  );
  inBothModes(
    tx
      .command("resolve <transaction>")
      .description("abort an undecided transaction, or record how a decided one was repaired"),
  )
    .option("--abandon <participant>", "give up its branch at this participant, which is permanently lost")
    .option("--acknowledge", "remove it from the list, after you have repaired its heuristic outcomes")
    .action(async (id, flags) => onEnd(await (await load()).resolve(id, flags, terminal)));
  overHttp(tx.command("participants").description("list the registered participants")).action(async (flags) =>
    onEnd(await (await load()).participants(flags, terminal)),
  );
  overHttp(
    tx
      .command("add <name> <url>")
      .description("register or change a database, a service, or a key space of another cluster"),
  )
    .option("--password-env <variable>", "environment variable that holds its password, on nodes and clients")
    .option("--password-file <file>", "file that holds its password, on nodes and clients")
    .action(async (name, url, flags) => onEnd(await (await load()).add(name, url, flags, terminal)));
  overHttp(tx.command("remove <name>").description("remove a participant"))
    .option("--force", "remove it even if it does not answer; its prepared branches keep their locks")
    .action(async (name, flags) => onEnd(await (await load()).remove(name, flags, terminal)));
}

function inBothModes(command: Command): Command {
  return overHttp(command).option(
    "--participant <name=url>",
    "without a cluster: each participant, named as in the application (default: QUORATE_PARTICIPANTS)",
    (pair, earlier: readonly string[] | undefined) => [...(earlier ?? []), pair],
  );
}
