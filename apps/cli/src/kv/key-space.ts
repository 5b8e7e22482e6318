/** What `quorate kv` needs of a backend, and how etcd's API provides it. */

import type { Keys } from "@quorate/client";
import { Endpoints, followEvents, rangeOf } from "@quorate/client/etcd";
import { METHODS } from "@quorate/etcd/wire";

import type { Target } from "../cluster/target.ts";
import type { Pairs, WatchEvent } from "./output.ts";

export interface ReadFlags {
  readonly limit?: number;
  readonly rev?: number;
  readonly serializable?: boolean;
  readonly keysOnly?: boolean;
}

export interface KeySpace {
  get(keys: Keys, flags: ReadFlags): Promise<Pairs>;
  /** Returns the revision of the change. */
  put(key: string, value: Uint8Array, lease: string | undefined): Promise<number>;
  delete(keys: Keys): Promise<{ readonly revision: number; readonly deleted: number }>;
  /** Returns the revision up to which it has compacted. The default is the current one. */
  compact(revision: number | undefined): Promise<number>;
  watch(keys: Keys, after: number | undefined, signal: AbortSignal): AsyncIterable<WatchEvent>;
  close(): Promise<void>;
}

export function etcdKeys({ endpoints, options: { tls, user, password } }: Target, timeoutMs: number): KeySpace {
  const client = new Endpoints({ endpoints, tls, user, password, timeoutMs, failsFast: true });
  return {
    async get(keys, { limit = 0, rev = 0, serializable = false, keysOnly = false }) {
      const response = await client.call(METHODS.range, {
        ...rangeOf(keys),
        limit,
        revision: rev,
        serializable,
        keysOnly,
      });
      return { ...response, revision: response.header?.revision ?? 0 };
    },
    async put(key, value, lease = "") {
      return (await client.call(METHODS.put, { key: rangeOf(key).key, value, lease })).header?.revision ?? 0;
    },
    async delete(keys) {
      const { header, deleted } = await client.call(METHODS.deleteRange, rangeOf(keys));
      return { revision: header?.revision ?? 0, deleted };
    },
    async compact(revision) {
      const to = revision ?? (await client.call(METHODS.range, { key: Buffer.from("\0") })).header!.revision;
      await client.call(METHODS.compact, { revision: to, physical: false });
      return to;
    },
    async *watch(keys, after, signal) {
      for await (const { events } of followEvents(client, keys, { after, allowsFuture: true, signal })) yield* events;
    },
    close: () => client.close(),
  };
}
