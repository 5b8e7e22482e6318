/** `quorate kv`: get, put, del, compact and watch, over gRPC to the etcd ports, or on PostgreSQL. */

import { buffer } from "node:stream/consumers";

import { QuorateError } from "@quorate/calls";
import type { Keys } from "@quorate/client";

import { type ClientFlags, targetOf } from "../cluster/target.ts";
import { CliError, EXIT, type ExitStatus } from "../errors.ts";
import type { Terminal } from "../terminal/terminal.ts";
import { counted } from "../terminal/units.ts";
import { etcdKeys, type KeySpace, type ReadFlags } from "./key-space.ts";
import { eventJson, eventLine, keyLine, pairLine, rangeJson, valueLine } from "./output.ts";
import { postgresKeys } from "./postgres.ts";

const TIMEOUT_MS = 10_000;
/** Advice to print for server errors, keyed by how the error message ends. */
const ADVICE = [
  ["database space exceeded", "delete keys that are not needed, then run quorate kv compact"],
  ["user name is empty", "give --user and --password-file"],
] as const;

export interface GetFlags extends ClientFlags, ReadFlags {
  readonly prefix?: boolean;
}

export interface PutFlags extends ClientFlags {
  readonly lease?: string;
}

export interface DeleteFlags extends ClientFlags {
  readonly prefix?: boolean;
}

export interface WatchFlags extends ClientFlags {
  readonly prefix?: boolean;
  readonly rev?: number;
}

/** Prints a key's value, or the pairs with a prefix. Prints nothing if there are none. */
export async function get(key: string, flags: GetFlags, terminal: Terminal): Promise<ExitStatus> {
  const { keysOnly = false, prefix, json } = flags;
  const response = await withClient(flags, (client) => client.get(keysOf(key, prefix), flags));
  if (json === true) terminal.write(rangeJson(response));
  else {
    const line = keysOnly ? keyLine : prefix === true ? pairLine : valueLine;
    for (const kv of response.kvs) terminal.write(line(kv, terminal));
    if (response.kvs.length === 0 && prefix !== true && /[*/]$/.test(key)) {
      const start = JSON.stringify(key.replace(/\*$/, ""));
      terminal.warn(`quorate: no key is named ${key}; for several keys, run quorate kv get ${start} --prefix`);
    }
  }
  return EXIT.fine;
}

/** Sets a key; the value `-` is read from standard input. */
export async function put(key: string, value: string, flags: PutFlags, terminal: Terminal): Promise<ExitStatus> {
  const { lease, json } = flags;
  const bytes = value === "-" ? await buffer(process.stdin) : Buffer.from(value);
  const revision = await withClient(flags, (client) => client.put(checked(key), bytes, lease));
  terminal.write(json === true ? `${JSON.stringify({ revision })}\n` : `OK, revision ${revision}\n`);
  return EXIT.fine;
}

/** Deletes a key, or all keys with a prefix. */
export async function del(key: string, flags: DeleteFlags, terminal: Terminal): Promise<ExitStatus> {
  const { deleted, revision } = await withClient(flags, (client) => client.delete(keysOf(key, flags.prefix)));
  terminal.write(
    flags.json === true ? `${JSON.stringify({ deleted, revision })}\n` : `${counted(deleted, "key")} deleted\n`,
  );
  return EXIT.fine;
}

/**
 * Compacts the history: discards the old versions that were replaced before `revision`. The default is the current
 * revision.
 */
export async function compact(
  revision: number | undefined,
  flags: ClientFlags,
  terminal: Terminal,
): Promise<ExitStatus> {
  const compacted = await withClient(flags, (client) => client.compact(revision));
  const json = `${JSON.stringify({ revision: compacted })}\n`;
  terminal.write(flags.json === true ? json : `compacted to revision ${compacted}\n`);
  return EXIT.fine;
}

/** Prints changes until the process receives SIGINT or SIGTERM. */
export async function watch(key: string, flags: WatchFlags, terminal: Terminal): Promise<ExitStatus> {
  const stop = new AbortController();
  const onSignal = (): void => stop.abort();
  process.once("SIGINT", onSignal);
  process.once("SIGTERM", onSignal);
  const after = flags.rev === undefined ? undefined : flags.rev - 1;
  const format = flags.json === true ? eventJson : eventLine;
  await withClient(flags, async (client) => {
    for await (const event of client.watch(keysOf(key, flags.prefix), after, stop.signal))
      terminal.write(format(event, terminal));
  });
  return EXIT.fine;
}

async function withClient<T>(flags: ClientFlags, run: (client: KeySpace) => Promise<T>): Promise<T> {
  const target = targetOf(flags);
  const { protocol } = target;
  if (protocol !== "etcd" && protocol !== "postgres") {
    throw new CliError({ code: "usage", reason: `quorate kv needs etcd addresses or postgres://, not ${protocol}://` });
  }
  const client = (protocol === "etcd" ? etcdKeys : postgresKeys)(target, TIMEOUT_MS);
  try {
    return await run(client);
  } catch (error) {
    if (!(error instanceof QuorateError)) throw error;
    const [, advice] = ADVICE.find(([end]) => error.summary.endsWith(end)) ?? [];
    throw advice === undefined ? error : new QuorateError(error.code, `${error.summary}: ${advice}`, error.outcome);
  } finally {
    await client.close();
  }
}

function keysOf(key: string, isPrefix = false): Keys {
  return isPrefix ? { prefix: key } : checked(key);
}

function checked(key: string): string {
  if (key !== "") return key;
  throw new CliError({ code: "usage", reason: "a key cannot be empty; for all keys use '' --prefix" });
}
