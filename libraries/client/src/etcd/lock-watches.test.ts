import assert from "node:assert/strict";
import { EventEmitter, on } from "node:events";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";

import { bytesOf } from "@quorate/etcd/wire";

import type { Place } from "../queue.ts";
import type { Endpoints } from "./endpoints.ts";
import { QueueWatches } from "./lock-watches.ts";

const entry = (key: string, token: number) => ({ key: bytesOf(key), createRevision: token, modRevision: token });

test("each queue gets its own events if a proxy confirms the watches in another order", async () => {
  const server = new EventEmitter();
  const responses = (async function* () {
    for await (const [response] of on(server, "response")) yield response;
  })();
  const endpoints = {
    backoff: () => ({ reset: () => {} }),
    stream: async () => ({ responses, send: () => {} }),
    call: async (_method: unknown, { key }: { key: Uint8Array }) => {
      const prefix = Buffer.from(key).toString();
      return { revision: 2, kvs: [entry(`${prefix}holder`, 1), entry(`${prefix}ours`, 2)] };
    },
  } as unknown as Endpoints;
  const watches = new QueueWatches(endpoints);
  const granted: string[] = [];
  for (const prefix of ["a/", "b/"]) {
    const place = { id: `${prefix}ours`, token: 2, grant: () => void granted.push(prefix), lose: assert.fail };
    watches.add(prefix, place as unknown as Place);
  }
  await nextTurn();
  for (const watchId of [1, 0]) server.emit("response", { created: true, watchId, events: [] });
  await nextTurn();
  server.emit("response", { watchId: 0, events: [{ type: 1, kv: entry("a/holder", 3) }] });
  await nextTurn();
  assert.deepEqual(granted, ["a/"]);
});
