/**
 * `quorate documents ls | export | import | versions | keep | restore | remove-version | delete | revoke | users |
 * undelivered`.
 */

import { buffer } from "node:stream/consumers";

import { contentOf, type Doc, erasureOf, includes, SharedText, textOf } from "@quorate/crdt/document";
import { messageOf } from "@quorate/kernel";
import { decodeText } from "@quorate/net/text-file";
import { callOperation } from "@quorate/server/client";
import { HTTP } from "@quorate/server/settings";
import * as v from "valibot";

import { type ClusterFlags, endpointsOf } from "../cluster/endpoints.ts";
import { ask, operate } from "../cluster/operate.ts";
import { CliError, EXIT, type ExitStatus } from "../errors.ts";
import { shown } from "../terminal/printable.ts";
import { table } from "../terminal/table.ts";
import type { Terminal } from "../terminal/terminal.ts";
import { withDocument } from "./copy.ts";

export interface ImportFlags extends ClusterFlags {
  readonly text?: string;
  readonly schema?: number;
}

export interface HookFlags extends ClusterFlags {
  readonly context?: string;
}

/** How long an import may take, including its upload. */
const IMPORT_MS = 600_000;

const listSchema = v.object({
  documents: v.array(v.object({ name: v.string(), bytes: v.number(), edits: v.number(), changedMs: v.number() })),
});
const versionsSchema = v.object({
  versions: v.array(v.object({ timeMs: v.number(), label: v.string(), bytes: v.number() })),
});
const usersSchema = v.object({
  users: v.array(v.object({ user: v.string(), access: v.string(), connections: v.number() })),
});
const undeliveredSchema = v.object({
  documents: v.array(
    v.object({ document: v.string(), users: v.array(v.string()), failures: v.number(), error: v.optional(v.string()) }),
  ),
});

/** @throws CliError if no node answers. */
export async function list(flags: ClusterFlags, terminal: Terminal): Promise<ExitStatus> {
  const all: v.InferOutput<typeof listSchema>["documents"] = [];
  for (;;) {
    const after = all.at(-1)?.name ?? "";
    const { documents } = await ask(flags, "/documents/list", { after }, listSchema);
    all.push(...documents);
    if (documents.length === 0) break;
  }
  if (flags.json === true) terminal.write(`${JSON.stringify(all)}\n`);
  else if (all.length === 0) terminal.write("there are no documents\n");
  else {
    const columns = [
      { title: "DOCUMENT" },
      { title: "BYTES", align: "right" },
      { title: "EDITS", align: "right" },
      { title: "LAST EDIT" },
    ] as const;
    const rows = all.map(({ name, bytes, edits, changedMs }) => {
      return [name, String(bytes), String(edits), timeOf(changedMs)];
    });
    terminal.write(table(columns, rows, terminal.paint));
  }
  return EXIT.fine;
}

/** @throws CliError if the document cannot be opened, or is empty. */
export async function exportOne(
  name: string,
  flags: ClusterFlags & { readonly text?: string | true },
  terminal: Terminal,
): Promise<ExitStatus> {
  const { text, json } = flags;
  if (text !== undefined && json === true) {
    throw new CliError({ code: "usage", reason: "give --text or --json, not both" });
  }
  await withDocument(name, flags, (doc) => {
    if (includes(doc, erasureOf(doc))) {
      throw new CliError({ code: "usage", reason: `there is nothing in the document ${name}` });
    }
    if (json === true) terminal.write(`${JSON.stringify(contentOf(doc))}\n`);
    else if (text === undefined) terminal.write(shown(doc.encode(), terminal));
    else terminal.write(shown(textIn(doc, text === true ? undefined : text), terminal));
  });
  return EXIT.fine;
}

/**
 * Returns the document's text, or the text of one root.
 * @throws CliError if there is no text, because an empty output file could be mistaken for a successful export.
 */
function textIn(doc: Doc, root: string | undefined): string {
  const text = textOf(doc, root);
  if (text !== "") return text;
  const roots = doc.rootNames().map((name) => JSON.stringify(name));
  const place = root === undefined ? "" : ` in ${JSON.stringify(root)}`;
  const reason = `the document has no text${place}; its roots are ${roots.join(", ")}. --json prints all of them`;
  throw new CliError({ code: "usage", reason });
}

/**
 * Replaces a document's content by an export, or one of its texts by a plain text.
 * @throws CliError if the input or the client is refused, or no node confirms the change.
 */
export async function importOne(name: string, flags: ImportFlags, terminal: Terminal): Promise<ExitStatus> {
  const input = await buffer(process.stdin);
  if (flags.text === undefined) await replace(name, input, flags);
  else await replaceText(name, flags.text, textOfInput(input), flags);
  terminal.write(`${name} is stored\n`);
  return EXIT.fine;
}

/** @throws CliError unless the input is UTF-8. */
function textOfInput(input: Uint8Array): string {
  try {
    return decodeText(input, "standard input");
  } catch (error) {
    throw new CliError({ code: "usage", reason: messageOf(error) });
  }
}

/** Gives a document exactly the content of an export. That takes one request, so a refused import changes nothing. */
async function replace(name: string, update: Uint8Array, flags: ImportFlags): Promise<void> {
  const path = `/documents/${encodeURIComponent(name)}?as=update&schema=${flags.schema ?? 0}`;
  const token = process.env["QUORATE_TOKEN"] ?? "";
  const headers = token === "" ? {} : { Authorization: `Bearer ${token}` };
  await operate(endpointsOf(flags, HTTP), path, update, (endpoint, _path, _body, options) =>
    callOperation(endpoint, path, update, { ...options, headers, timeoutMs: IMPORT_MS }),
  );
}

/** Replaces one text as an editor would, so the other roots stay, and a deleted document refuses it. */
function replaceText(name: string, rootName: string, text: string, flags: ImportFlags): Promise<void> {
  return withDocument(name, flags, (doc) => {
    if (typeof (contentOf(doc)[rootName] ?? "") !== "string") {
      const reason = `${JSON.stringify(rootName)} in ${name} is not a plain text: import an update instead`;
      throw new CliError({ code: "usage", reason });
    }
    const root = doc.root(rootName, SharedText);
    doc.transact(() => {
      root.delete(0, root.length);
      // Normalize line endings, because editors count a line break as one character.
      root.insert(0, text.replaceAll(/\r\n?/g, "\n"));
    });
  });
}

/** @throws CliError if there is no such document. */
export async function versions(name: string, flags: ClusterFlags, terminal: Terminal): Promise<ExitStatus> {
  const { versions: all } = await ask(flags, "/documents/versions", { name }, versionsSchema);
  if (flags.json === true) terminal.write(`${JSON.stringify(all)}\n`);
  else if (all.length === 0) terminal.write(`${name} has no earlier versions\n`);
  else {
    const columns = [{ title: "TIME" }, { title: "BYTES", align: "right" }, { title: "LABEL" }] as const;
    const rows = all.map(({ timeMs, label, bytes }) => [timeOf(timeMs), String(bytes), label]);
    terminal.write(table(columns, rows, terminal.paint));
  }
  return EXIT.fine;
}

/** @throws CliError if there is no such document. */
export async function keep(name: string, label: string, flags: HookFlags, terminal: Terminal): Promise<ExitStatus> {
  await ask(flags, "/documents/keep", { name, label, context: contextOf(flags) }, v.unknown());
  terminal.write(`${name} has the version ${JSON.stringify(label)}\n`);
  return EXIT.fine;
}

/** @throws CliError if there is no such version. */
export async function restore(name: string, time: string, flags: HookFlags, terminal: Terminal): Promise<ExitStatus> {
  const timeMs = parseTime(time);
  await ask(flags, "/documents/restore", { name, timeMs, context: contextOf(flags) }, v.unknown());
  terminal.write(`${name} is as it was at ${timeOf(timeMs)}\n`);
  return EXIT.fine;
}

/** @throws CliError if there is no such version. */
export async function removeVersion(
  name: string,
  time: string,
  flags: ClusterFlags,
  terminal: Terminal,
): Promise<ExitStatus> {
  const timeMs = parseTime(time);
  const { versions: all } = await ask(flags, "/documents/versions", { name }, versionsSchema);
  if (!all.some((version) => version.timeMs === timeMs)) {
    throw new CliError({ code: "usage", reason: `${name} has no version of that time` });
  }
  await ask(flags, "/documents/remove-version", { name, timeMs }, v.unknown());
  terminal.write(`${name} no longer has the version of ${timeOf(timeMs)}\n`);
  return EXIT.fine;
}

/** @throws CliError if there is no such document. */
export async function remove(name: string, flags: HookFlags, terminal: Terminal): Promise<ExitStatus> {
  await ask(flags, "/documents/delete", { name, context: contextOf(flags) }, v.unknown());
  terminal.write(`${name} is deleted\n`);
  return EXIT.fine;
}

/** @throws CliError if no node answers. */
export async function revoke(
  user: string | undefined,
  flags: ClusterFlags & { readonly document?: string },
  terminal: Terminal,
): Promise<ExitStatus> {
  const { document } = flags;
  if ((user === undefined) === (document === undefined)) {
    throw new CliError({ code: "usage", reason: "give either a user or --document NAME" });
  }
  await ask(flags, "/documents/revoke", user === undefined ? { document } : { user }, v.unknown());
  terminal.write(`the access ${user === undefined ? `to ${document}` : `of ${user}`} is revoked\n`);
  return EXIT.fine;
}

/** @throws CliError if no node answers. */
export async function users(name: string, flags: ClusterFlags, terminal: Terminal): Promise<ExitStatus> {
  const { users: all } = await ask(flags, "/documents/users", { name }, usersSchema);
  if (flags.json === true) terminal.write(`${JSON.stringify(all)}\n`);
  else if (all.length === 0) terminal.write(`nobody has ${name} open\n`);
  else {
    const columns = [{ title: "USER" }, { title: "ACCESS" }, { title: "CONNECTIONS", align: "right" }] as const;
    const rows = all.map(({ user, access, connections }) => [user || "(anonymous)", access, String(connections)]);
    terminal.write(table(columns, rows, terminal.paint));
  }
  return EXIT.fine;
}

/** @throws CliError if no node answers. */
export async function undelivered(flags: ClusterFlags, terminal: Terminal): Promise<ExitStatus> {
  const { documents: all } = await ask(flags, "/documents/undelivered", {}, undeliveredSchema);
  if (flags.json === true) terminal.write(`${JSON.stringify(all)}\n`);
  else if (all.length === 0) terminal.write("no changes are waiting\n");
  else {
    const columns = [{ title: "DOCUMENT" }, { title: "FAILURES", align: "right" }, { title: "LAST ERROR" }] as const;
    const rows = all.map(({ document, failures, error = "" }) => [
      document,
      String(failures),
      error.replaceAll(/\s+/g, " "),
    ]);
    terminal.write(table(columns, rows, terminal.paint));
  }
  return EXIT.fine;
}

function timeOf(ms: number): string {
  return new Date(ms).toISOString();
}

/** @throws CliError unless the text is a version's time. */
function parseTime(time: string): number {
  const timeMs = Date.parse(time);
  if (!Number.isNaN(timeMs)) return timeMs;
  throw new CliError({ code: "usage", reason: `${time} is not a time as "quorate documents versions" prints it` });
}

/** @throws CliError unless `--context` is JSON. */
function contextOf({ context }: HookFlags): unknown {
  try {
    return context === undefined ? undefined : JSON.parse(context);
  } catch {
    throw new CliError({ code: "usage", reason: `--context must be JSON, such as '{"tenant":"acme"}'` });
  }
}
