/** Makes the calls of table.ts with PostgreSQL, by calling the function in postgres-tables.ts. */

import type { Database, QueryOptions } from "@quorate/postgres/database";

import type { Revocation } from "../state/revocations.ts";
import { DOCUMENT_TABLES, SCHEMA } from "./postgres-tables.ts";
import type {
  Entry,
  FetchAnswer,
  FetchRequest,
  UnseenState,
  SaveRequest,
  TableAnswer,
  TableRequest,
  TableWrite,
} from "./table.ts";

type EntryJson = readonly [position: number, timeMs: number, name: string, command: string];
type DocumentJson = readonly [state: string | null, entries: readonly EntryJson[], position: number];

/** The {@link UnseenState} as the SQL function `news` returns it. Names and bytes are in Base64. */
interface UnseenJson extends Pick<UnseenState, "era" | "position" | "timeMs" | "isReset" | "instances"> {
  readonly entries: readonly EntryJson[];
  readonly revocations: readonly (readonly [scope: Revocation["scope"], name: string, epoch: number, timeMs: number])[];
  readonly messages: readonly (readonly [sender: string, data: string])[];
  readonly documents: readonly (DocumentJson | null)[];
  readonly backlog: readonly string[] | null;
}

/**
 * The timeout of an exchange. Editors reconnect by themselves after 30 s of silence, so a longer one would be useless.
 */
export const EXCHANGE_MS = 20_000;
/** The timeout for saving snapshots and for fetching a large document. */
const TRANSFER_MS = 60_000;

/**
 * @throws QuorateError `unavailable`, whose `outcome` says whether a write may have been committed, `refused` or
 *   `closed`.
 */
export async function exchangeWith(database: Database, request: TableRequest): Promise<TableAnswer> {
  const { write, fetch, backlogAfter } = request;
  const json = {
    ...request,
    write: write && writeJson(write),
    fetch: fetch.map(hexOf),
    backlogAfter: backlogAfter && hexOf(backlogAfter),
  };
  const answer = await call(database, json, { effect: write === undefined ? "none" : "once" });
  // The cast is safe, because the function has checked that it has our version.
  const { writtenAfter, news } = JSON.parse(answer!) as { writtenAfter: number | null; news: UnseenJson | null };
  return { writtenAfter: writtenAfter ?? undefined, unseen: news === null ? undefined : unseenOf(news) };
}

/** @throws as {@link exchangeWith} does. */
export async function saveTo(database: Database, request: SaveRequest): Promise<void> {
  const snapshots = request.snapshots.map(({ name, isUndelivered, state }) => [
    hexOf(name),
    isUndelivered,
    state.toBase64(),
  ]);
  await transfer(database, { ...request, snapshots });
}

/** @throws as {@link exchangeWith} does. */
export async function fetchFrom(database: Database, { era, name }: FetchRequest): Promise<FetchAnswer> {
  // The cast is safe, because the function has checked that it has our version.
  return documentOf(JSON.parse((await transfer(database, { era, name: hexOf(name) }))!) as DocumentJson);
}

/**
 * Returns the allowed combinations of hooks (allowed-hooks.ts). If there are none yet, `hooks` becomes the only one.
 * The request is retried like a read, because repeating it changes nothing.
 * @throws as {@link exchangeWith} does.
 */
export async function allowedHooksIn(database: Database, hooks: string): Promise<readonly string[]> {
  // The cast is safe, because the function has checked that it has our version.
  return JSON.parse((await call(database, { hooks }, { effect: "none" }))!) as string[];
}

/** Lists all documents in the tables, deleted ones included. @throws as {@link exchangeWith} does. */
export async function namesIn(database: Database): Promise<readonly string[]> {
  const names = `SELECT name FROM ${SCHEMA}.log UNION SELECT name FROM ${SCHEMA}.snapshots`;
  const statement = `SELECT to_json(ARRAY(SELECT encode(name, 'base64') FROM (${names}) names))`;
  const answer = await database.query(statement, { effect: "none", timeoutMs: TRANSFER_MS });
  // The cast is safe, because the statement returns an array of texts.
  return (JSON.parse(answer!) as string[]).map(nameOf);
}

/**
 * Sends a request only once, so that it gets all of the time, and the other documents have their turns before a retry.
 */
function transfer(database: Database, request: object): Promise<string | undefined> {
  const retries = new AbortController();
  const onSend = (): void => retries.abort();
  return call(database, request, { effect: "once", timeoutMs: TRANSFER_MS, signal: retries.signal, onSend });
}

function call(database: Database, request: object, options: QueryOptions): Promise<string | undefined> {
  const statement = `SELECT ${SCHEMA}.exchange(${DOCUMENT_TABLES.version}, $1)`;
  return database.query(statement, { ...options, parameter: JSON.stringify(request) });
}

function writeJson({ commands, unrevoked, revocations, messages, presence }: TableWrite): object {
  return {
    commands: commands.map(({ name, command }) => [hexOf(name), command.toBase64()]),
    unrevoked: unrevoked.map(hexOf),
    revocations: revocations.map(({ scope, name }) => [scope, hexOf(name)]),
    messages: messages?.toBase64(),
    presence,
  };
}

function unseenOf(news: UnseenJson): UnseenState {
  return {
    ...news,
    entries: news.entries.map(entryOf),
    revocations: news.revocations.map(([scope, name, epoch, timeMs]) => ({ scope, name: nameOf(name), epoch, timeMs })),
    messages: news.messages.map(([sender, data]) => ({ sender, data: bytesOf(data) })),
    documents: news.documents.map((document) => (document === null ? "large" : documentOf(document))),
    backlog: news.backlog?.map(nameOf),
  };
}

function documentOf([state, entries, position]: DocumentJson): FetchAnswer {
  return { state: state === null ? undefined : bytesOf(state), entries: entries.map(entryOf), position };
}

function entryOf([position, timeMs, name, command]: EntryJson): Entry {
  return { position, timeMs, name: nameOf(name), command: bytesOf(command) };
}

function hexOf(name: string): string {
  return Buffer.from(name).toString("hex");
}

function nameOf(base64: string): string {
  return bytesOf(base64).toString();
}

function bytesOf(base64: string): Buffer {
  return Buffer.from(base64, "base64");
}
