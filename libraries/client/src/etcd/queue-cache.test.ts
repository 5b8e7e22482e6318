import assert from "node:assert/strict";
import { test } from "node:test";

import { bytesOf, type KeyValueMessage } from "@quorate/etcd/wire";
import { labelOf } from "@quorate/kernel/lock-queue";

import type { Place } from "../queue.ts";
import { QueueCache } from "./queue-cache.ts";

const LOCK = { permits: 1, isShared: false, lockDelayMs: 0 };

function entry(token: number, mode = LOCK): KeyValueMessage {
  const key = bytesOf(`jobs/${labelOf(mode)}${token}`);
  return { key, createRevision: token, modRevision: token } as KeyValueMessage;
}

function place(token: number): Place {
  return { id: `jobs/${labelOf(LOCK)}${token}`, token, lose: () => {}, grant: () => {} } as Place;
}

/** Returns the entry that a client with the last of these entries watches. */
async function blockerIn(kvs: readonly KeyValueMessage[]) {
  const queue = new QueueCache("jobs/");
  queue.add(place(kvs.length));
  await queue.load(async () => ({ revision: kvs.length, kvs }));
  return queue.findBlocker();
}

const locks = (count: number) => Array.from({ length: count }, (_, n) => entry(n + 1));

test("only an exclusive lock's entry blocks a distant waiter", async () => {
  const others = [entry(7, { ...LOCK, isShared: true }), entry(8, { ...LOCK, permits: 3 })];
  assert.equal((await blockerIn([...locks(6), ...others, entry(9)]))?.modRevision, 5);
});

test("an entry blocks no place that is older", async () => {
  const queue = new QueueCache("jobs/", await blockerIn(locks(9)));
  queue.add(place(9));
  assert.equal(queue.isUnblocked, false);
  queue.add(place(3));
  assert.equal(queue.isUnblocked, true);
});

test("a later entry under the same key does not block", async () => {
  const queue = new QueueCache("jobs/", await blockerIn(locks(9)));
  queue.add(place(9));
  await queue.load(async () => ({ revision: 9, kvs: [entry(7)] }));
  assert.equal(queue.isUnblocked, false);
  await queue.load(async () => ({ revision: 11, kvs: [{ ...entry(7), createRevision: 11, modRevision: 11 }] }));
  assert.equal(queue.isUnblocked, true);
});
