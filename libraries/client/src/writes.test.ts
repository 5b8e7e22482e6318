import assert from "node:assert/strict";
import { test } from "node:test";

import type { Limit } from "@quorate/calls";

import type { Backend, Commit, Committed, State } from "./backend.ts";
import { type Transaction, Writes } from "./writes.ts";

test("without snapshots, two reads of a key at the same time do not hide a change between them", async () => {
  let revision = 1;
  const read = (): Promise<State> => {
    const value = String(revision);
    const state = { revision, entries: [{ key: "a", value, bytes: Buffer.from(value), revision }] };
    // Another client changes the key after the first read.
    revision = 2;
    return Promise.resolve(state);
  };
  const commit = ({ conditions = [] }: Commit): Promise<Committed> => {
    const holds = conditions.every((condition) => condition.revision === revision);
    return Promise.resolve(holds ? { type: "committed", revision, deleted: 0 } : { type: "conflict" });
  };
  // A stub with only the members of `Backend` that a transaction uses.
  const writes = new Writes({ hasSnapshots: false, read, commit } as unknown as Backend);
  const values = await writes.transact((tx) => Promise.all([tx.get("a"), tx.get("a")]));
  assert.deepEqual(values, ["2", "2"]);
});

test("a conflicting transaction is retried even after a slow attempt, and gives up after five attempts", async (t) => {
  let now = 0;
  t.mock.method(performance, "now", () => now);
  let conflicts = 1;
  const commit = (): Promise<Committed> => {
    now += 60_000;
    return Promise.resolve(conflicts-- > 0 ? { type: "conflict" } : { type: "committed", revision: 1, deleted: 0 });
  };
  const writes = new Writes({ hasSnapshots: false, commit } as unknown as Backend);
  const work = t.mock.fn((tx: Transaction) => tx.put("a", "1"));
  await writes.transact(work);
  assert.equal(work.mock.callCount(), 2);
  conflicts = Infinity;
  await assert.rejects(writes.transact(work), { code: "conflict", outcome: "never" });
  assert.equal(work.mock.callCount(), 2 + 5);
});

test("a transaction whose function returns too early writes nothing, and a late write throws", async (t) => {
  const read = async (): Promise<State> => ({ revision: 1, entries: [] });
  const commit = t.mock.fn(async (): Promise<Committed> => ({ type: "committed", revision: 1, deleted: 0 }));
  const writes = new Writes({ hasSnapshots: true, read, commit } as unknown as Backend);
  const hasty = (tx: Transaction): void => {
    tx.put("from", "debited");
    void tx.get("to").then(() => tx.put("to", "credited"));
  };
  await assert.rejects(writes.transact(hasty), /has returned before its reads/);
  assert.equal(commit.mock.callCount(), 0);
  const { put } = await writes.transact((tx) => tx);
  assert.throws(() => put("to", "credited"), /to was not written/);
});

test("a transaction that is cancelled after a conflict has certainly written nothing", async () => {
  const stop = new AbortController();
  const commit = (_: Commit, limit: Limit): Promise<Committed> =>
    limit.attempt(true, async () => ({ type: "conflict" }));
  const writes = new Writes({ hasSnapshots: true, commit } as unknown as Backend);
  let attempts = 0;
  const work = (tx: Transaction): void => (++attempts === 1 ? tx.put("a", "1") : stop.abort());
  await assert.rejects(writes.transact(work, { signal: stop.signal }), { code: "cancelled", outcome: "never" });
});

test("without snapshots, a transaction that only reads one key needs no validation", async () => {
  const read = async (): Promise<State> => ({ revision: 1, entries: [] });
  const commit = () => assert.fail("one read is consistent by itself");
  const writes = new Writes({ hasSnapshots: false, read, commit } as unknown as Backend);
  assert.equal(await writes.transact((tx) => tx.get("a")), undefined);
});
