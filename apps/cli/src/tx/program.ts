/** The command line of `quorate tx`. */

import type { Command } from "commander";

import { addDefault } from "../default-command.ts";
import type { ExitStatus } from "../errors.ts";
import type { Terminal } from "../terminal/terminal.ts";

export function addTx(root: Command, terminal: Terminal, onEnd: (status: ExitStatus) => void): void {
  const load = () => import("./commands.ts");
  const tx = root
    .command("tx")
    .description("show and resolve transactions across databases")
    .addHelpText(
      "after",
      `
Examples:
  quorate tx list --participant orders=postgres://app@db1/shop --participant stock=mysql://app@db2/stock
  quorate tx resolve q.k3v9x01ab.mfw3k8zq.7c1e.stock`,
    );
  atParticipants(
    addDefault(tx, "list").description("list transactions that are unfinished at some participant"),
  ).action(async (flags) => onEnd(await (await load()).list(flags, terminal)));
  atParticipants(tx.command("show <transaction>").description("show the outcome and branches of a transaction")).action(
    async (id, flags) => onEnd(await (await load()).show(id, flags, terminal)),
  );
  atParticipants(
    tx
      .command("resolve <transaction>")
      .description("abort a transaction unless it has committed, and end its branches"),
  )
    .option("--acknowledge", "remove it from the list, after you have repaired its heuristic outcomes")
    .action(async (id, flags) => onEnd(await (await load()).resolve(id, flags, terminal)));
}

function atParticipants(command: Command): Command {
  return command
    .option("--json", "print JSON")
    .option(
      "--participant <name=url>",
      "each participant, named as in the application (default: QUORATE_PARTICIPANTS)",
      (pair, earlier: readonly string[] | undefined) => [...(earlier ?? []), pair],
    );
}
