/** The command line of `quorate documents`. */

import type { Command } from "commander";

import { overHttp } from "../cluster/flags.ts";
import { addDefault } from "../default-command.ts";
import type { ExitStatus } from "../errors.ts";
import type { Terminal } from "../terminal/terminal.ts";

const load = () => import("./commands.ts");

/** Adds the options of a command that may call the application's hooks. */
function withHooks(command: Command): Command {
  return overHttp(command).option("--context <json>", "the context that the load and change hooks get");
}

export function addDocuments(root: Command, terminal: Terminal, onEnd: (status: ExitStatus) => void): void {
  const documents = root
    .command("documents")
    .description("list, export, import and restore shared documents")
    .addHelpText(
      "after",
      `
Examples:
  quorate documents ls
  quorate documents export notes > notes.yjs
  quorate documents export notes --json
  quorate documents import notes --text text < notes.txt
  quorate documents restore notes 2026-12-20T09:30:00Z

Set QUORATE_TOKEN for export and import if documents need a token.`,
    );
  overHttp(addDefault(documents, "ls").description("list the documents")).action(async (flags) =>
    onEnd(await (await load()).list(flags, terminal)),
  );
  overHttp(documents.command("export <name>").description("print a document as a Yjs update"))
    .option("--text [root]", "print its text instead, or only the text of one root")
    .action(async (name, flags) => onEnd(await (await load()).exportOne(name, flags, terminal)));
  overHttp(
    documents.command("import <name>").description("replace a document's content with an export from standard input"),
  )
    .option("--text <root>", "read plain text instead, and replace only the document's text of this name")
    .option("--schema <number>", "the schema version of the document's editors", Number)
    .action(async (name, flags) => onEnd(await (await load()).importOne(name, flags, terminal)));
  overHttp(documents.command("versions <name>").description("list the versions of a document")).action(
    async (name, flags) => onEnd(await (await load()).versions(name, flags, terminal)),
  );
  withHooks(
    documents.command("keep <name> <label>").description("save the current content as a version with a label"),
  ).action(async (name, label, flags) => onEnd(await (await load()).keep(name, label, flags, terminal)));
  withHooks(documents.command("restore <name> <time>").description("restore a document to an earlier version")).action(
    async (name, time, flags) => onEnd(await (await load()).restore(name, time, flags, terminal)),
  );
  overHttp(documents.command("remove-version <name> <time>").description("remove a version of a document")).action(
    async (name, time, flags) => onEnd(await (await load()).removeVersion(name, time, flags, terminal)),
  );
  addSessionCommands(documents, terminal, onEnd);
  withHooks(documents.command("delete <name>").description("delete a document")).action(async (name, flags) =>
    onEnd(await (await load()).remove(name, flags, terminal)),
  );
}

/** Adds the commands about connected clients and the delivery of their changes. */
function addSessionCommands(documents: Command, terminal: Terminal, onEnd: (status: ExitStatus) => void): void {
  overHttp(
    documents
      .command("revoke [user]")
      .description("disconnect a user on all nodes, and invalidate the user's earlier tokens"),
  )
    .option("--document <name>", "instead, check the access of all clients of this document again")
    .action(async (user, flags) => onEnd(await (await load()).revoke(user, flags, terminal)));
  overHttp(documents.command("users <name>").description("list who has a document open")).action(async (name, flags) =>
    onEnd(await (await load()).users(name, flags, terminal)),
  );
  overHttp(
    documents
      .command("undelivered")
      .description("list the documents that wait for the change hook, with their last errors"),
  ).action(async (flags) => onEnd(await (await load()).undelivered(flags, terminal)));
}
