import assert from "node:assert/strict";
import { test } from "node:test";

import type { Commit, Committed, Service, State } from "./service.ts";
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
  // A stub with only the members of `Service` that a transaction uses.
  const writes = new Writes({ hasSnapshots: false, read, commit } as unknown as Service);
  const values = await writes.transact((tx) => Promise.all([tx.get("a"), tx.get("a")]));
  assert.deepEqual(values, ["2", "2"]);
});

test("a transaction is retried after a slow attempt, and gives up after five", async (t) => {
  let now = 0;
  t.mock.method(performance, "now", () => now);
  let conflicts = 1;
  const commit = (): Promise<Committed> => {
    now += 60_000;
    return Promise.resolve(conflicts-- > 0 ? { type: "conflict" } : { type: "committed", revision: 1, deleted: 0 });
  };
  const writes = new Writes({ hasSnapshots: false, commit } as unknown as Service);
  const work = t.mock.fn((tx: Transaction) => tx.put("a", "1"));
  await writes.transact(work);
  assert.equal(work.mock.callCount(), 2);
  conflicts = Infinity;
  await assert.rejects(writes.transact(work), { code: "conflict", outcome: "never" });
  assert.equal(work.mock.callCount(), 2 + 5);
});
