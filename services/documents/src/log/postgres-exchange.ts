/** Makes the exchanges of table.ts with PostgreSQL, by calling the function in postgres-tables.ts. */

import type { Database } from "@quorate/postgres/database";

import type { Revocation } from "../state/revocations.ts";
import { DOCUMENT_TABLES, SCHEMA } from "./postgres-tables.ts";
import type { Entry, News, TableAnswer, TableRequest, TableWrite } from "./table.ts";

type EntryJson = readonly [position: number, timeMs: number, name: string, command: string];

/** What the function `news` returns. Names and bytes are in Base64. */
interface NewsJson extends Pick<News, "era" | "position" | "timeMs" | "isReset" | "instances"> {
  readonly entries: readonly EntryJson[];
  readonly revocations: readonly (readonly [scope: Revocation["scope"], name: string, epoch: number, timeMs: number])[];
  readonly messages: readonly (readonly [sender: string, data: string])[];
  readonly documents: readonly (readonly [state: string | null, entries: readonly EntryJson[]])[];
  readonly backlog: readonly string[] | null;
}

/** The timeout of an exchange. Editors reconnect by themselves after 30 s of silence, so a longer one would be useless. */
export const EXCHANGE_MS = 20_000;

/** @throws QuorateError `unavailable`, whose `outcome` says whether a write may have been committed, `refused` or `closed`. */
export async function exchangeWith(database: Database, request: TableRequest): Promise<TableAnswer> {
  const { write, fetch, backlogAfter } = request;
  const json = JSON.stringify({
    ...request,
    write: write && writeJson(write),
    fetch: fetch.map(hexOf),
    backlogAfter: backlogAfter && hexOf(backlogAfter),
  });
  // The JSON needs no escaping, because everything that comes from the application or its users is hexadecimal or Base64.
  const text = `SELECT ${SCHEMA}.exchange(${DOCUMENT_TABLES.version}, '${json}')`;
  // A fetch could be repeated, but each attempt would then get only a part of the time, which a large document may need.
  const answer = await database.query(text, { effect: write === undefined && fetch.length === 0 ? "none" : "once" });
  // The cast is safe, because the function has checked that it has our version.
  const { writtenAfter, news } = JSON.parse(answer!) as { writtenAfter: number | null; news: NewsJson | null };
  return { writtenAfter: writtenAfter ?? undefined, news: news === null ? undefined : newsOf(news) };
}

function writeJson({ commands, unrevoked, revocations, snapshots, messages, presence }: TableWrite): object {
  return {
    commands: commands.map(({ name, command }) => [hexOf(name), base64Of(command)]),
    unrevoked: unrevoked.map(hexOf),
    revocations: revocations.map(({ scope, name }) => [scope, hexOf(name)]),
    snapshots: snapshots.map(({ name, isUndelivered, state }) => [hexOf(name), isUndelivered, base64Of(state)]),
    messages: messages && base64Of(messages),
    presence,
  };
}

function newsOf(news: NewsJson): News {
  return {
    ...news,
    entries: news.entries.map(entryOf),
    revocations: news.revocations.map(([scope, name, epoch, timeMs]) => ({ scope, name: nameOf(name), epoch, timeMs })),
    messages: news.messages.map(([sender, data]) => ({ sender, data: bytesOf(data) })),
    documents: news.documents.map(([state, entries]) => ({
      state: state === null ? undefined : bytesOf(state),
      entries: entries.map(entryOf),
    })),
    backlog: news.backlog?.map(nameOf),
  };
}

function entryOf([position, timeMs, name, command]: EntryJson): Entry {
  return { position, timeMs, name: nameOf(name), command: bytesOf(command) };
}

function hexOf(name: string): string {
  return Buffer.from(name).toString("hex");
}

function base64Of(bytes: Uint8Array): string {
  return Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length).toString("base64");
}

function nameOf(base64: string): string {
  return bytesOf(base64).toString();
}

function bytesOf(base64: string): Buffer {
  return Buffer.from(base64, "base64");
}
