/** `quorate kv`: get, put, del, compact and watch, over gRPC to the etcd ports. */

import { buffer } from "node:stream/consumers";

import { QuorateError } from "@quorate/calls";
import type { Keys } from "@quorate/client";
import { Endpoints, followEvents, rangeOf } from "@quorate/client/etcd";
import { METHODS } from "@quorate/etcd/wire";

import { type ClientFlags, targetOf } from "../cluster/target.ts";
import { CliError, EXIT, type ExitStatus } from "../errors.ts";
import type { Terminal } from "../terminal/terminal.ts";
import { counted } from "../terminal/units.ts";
import { eventJson, eventLine, keyLine, pairLine, rangeJson, valueLine } from "./output.ts";

const TIMEOUT_MS = 10_000;
/** Advice to print for server errors, keyed by how the error message ends. */
const ADVICE = [
  ["database space exceeded", "delete keys that are not needed, then run quorate kv compact"],
  ["user name is empty", "give --user and --password-file"],
] as const;

export interface GetFlags extends ClientFlags {
  readonly prefix?: boolean;
  readonly limit?: number;
  readonly rev?: number;
  readonly serializable?: boolean;
  readonly keysOnly?: boolean;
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
  const { limit = 0, rev = 0, serializable = false, keysOnly = false, prefix, json } = flags;
  const response = await withClient(flags, (client) =>
    client.call(METHODS.range, { ...rangeOf(keysOf(key, prefix)), limit, revision: rev, serializable, keysOnly }),
  );
  if (json === true) terminal.write(rangeJson(response));
  else {
    const line = keysOnly ? keyLine : prefix === true ? pairLine : valueLine;
    for (const kv of response.kvs) terminal.write(line(kv));
    if (response.kvs.length === 0 && prefix !== true && /[*/]$/.test(key)) {
      const start = JSON.stringify(key.replace(/\*$/, ""));
      terminal.warn(`quorate: no key is named ${key}; for several keys, run quorate kv get ${start} --prefix`);
    }
  }
  return EXIT.fine;
}

/** Sets a key; the value `-` is read from standard input. */
export async function put(key: string, value: string, flags: PutFlags, terminal: Terminal): Promise<ExitStatus> {
  const { lease = "", json } = flags;
  const bytes = value === "-" ? await buffer(process.stdin) : Buffer.from(value);
  const response = await withClient(flags, (client) =>
    client.call(METHODS.put, { key: rangeOf(keysOf(key)).key, value: bytes, lease }),
  );
  const revision = response.header?.revision ?? 0;
  terminal.write(json === true ? `${JSON.stringify({ revision })}\n` : `OK, revision ${revision}\n`);
  return EXIT.fine;
}

/** Deletes a key, or all keys with a prefix. */
export async function del(key: string, flags: DeleteFlags, terminal: Terminal): Promise<ExitStatus> {
  const response = await withClient(flags, (client) =>
    client.call(METHODS.deleteRange, rangeOf(keysOf(key, flags.prefix))),
  );
  const { deleted } = response;
  const revision = response.header?.revision ?? 0;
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
  const compacted = await withClient(flags, async (client) => {
    const to = revision ?? (await client.call(METHODS.range, { key: Buffer.from("\0") })).header!.revision;
    await client.call(METHODS.compact, { revision: to, physical: false });
    return to;
  });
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
  const options = {
    after: flags.rev === undefined ? undefined : flags.rev - 1,
    allowsFuture: true,
    signal: stop.signal,
  };
  const format = flags.json === true ? eventJson : eventLine;
  await withClient(flags, async (client) => {
    for await (const { events } of followEvents(client, keysOf(key, flags.prefix), options)) {
      for (const event of events) terminal.write(format(event));
    }
  });
  return EXIT.fine;
}

async function withClient<T>(flags: ClientFlags, run: (client: Endpoints) => Promise<T>): Promise<T> {
  const { protocol, endpoints, options } = targetOf(flags);
  if (protocol !== "etcd")
    throw new CliError({ code: "usage", reason: `quorate kv needs etcd addresses, not ${protocol}://` });
  const { tls, user, password } = options;
  const client = new Endpoints({ endpoints, tls, user, password, timeoutMs: TIMEOUT_MS, failsFast: true });
  try {
    return await run(client);
  } catch (error) {
    if (!(error instanceof QuorateError)) throw error;
    const [, advice] = ADVICE.find(([end]) => error.message.endsWith(end)) ?? [];
    throw advice === undefined ? error : new QuorateError(error.code, `${error.message}: ${advice}`);
  } finally {
    await client.close();
  }
}

function keysOf(key: string, isPrefix = false): Keys {
  if (isPrefix) return { prefix: key };
  if (key !== "") return key;
  throw new CliError({ code: "usage", reason: "a key cannot be empty; for all keys use '' --prefix" });
}
