/** `quorate kv` on PostgreSQL. The output has the same form as on etcd, without the fields that only etcd has. */

import { type Backend, backendAt, type Change, type KeyChange, readAddresses } from "@quorate/client";
import { invariant } from "@quorate/kernel";

import type { Target } from "../cluster/target.ts";
import { CliError } from "../errors.ts";
import type { KeySpace } from "./key-space.ts";
import type { KeyValue } from "./output.ts";

export function postgresKeys({ url, options }: Target, timeoutMs: number): KeySpace {
  const backend = backendAt(readAddresses(url), { ...options, timeoutMs });
  return {
    async get(keys, { limit, rev, keysOnly }) {
      const { revision, entries } = await backend.read(keys, rev);
      const kvs = entries.slice(0, limit).map((entry) => pairOf(entry, keysOnly));
      return { revision, count: entries.length, more: kvs.length < entries.length, kvs };
    },
    async put(key, value, lease) {
      if (lease !== undefined) throw new CliError({ code: "usage", reason: "--lease needs etcd addresses" });
      return (await write(backend, { type: "put", key, value })).revision;
    },
    delete: (keys) => write(backend, { type: "delete", keys }),
    compact() {
      throw new CliError({ code: "usage", reason: "on PostgreSQL, the history is compacted automatically" });
    },
    async *watch(keys, after, signal) {
      for await (const { changes } of backend.watch(keys, { after, signal })) {
        for (const change of changes) yield { type: change.bytes === undefined ? 1 : 0, kv: pairOf(change) };
      }
    },
    close: () => backend.close(),
  };
}

async function write(backend: Backend, change: KeyChange): Promise<{ revision: number; deleted: number }> {
  const result = await backend.commit({ changes: [change] });
  invariant(result.type === "committed", "a write without conditions commits");
  return result;
}

function pairOf({ key, bytes, revision }: Change, keysOnly = false): KeyValue {
  return {
    key: Buffer.from(key),
    value: bytes === undefined || keysOnly ? Buffer.alloc(0) : bytes,
    modRevision: revision,
  };
}
