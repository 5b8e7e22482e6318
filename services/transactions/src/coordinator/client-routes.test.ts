import assert from "node:assert/strict";
import type { IncomingMessage } from "node:http";
import { Readable } from "node:stream";
import { after, before, test } from "node:test";

import * as v from "valibot";

import type { Keyspace } from "../participants/keyspace.ts";
import { type Manager, startManager } from "../services.fixture.ts";

let manager: Manager;

const keyspace: Keyspace = {
  read: () => Promise.resolve({ revision: 1, kvs: [{ key: "a", value: new Uint8Array(100_000) }] }),
  prepare: () => Promise.resolve("prepared"),
  settle: () => Promise.resolve(),
  inDoubt: () => Promise.resolve([]),
};

before(async () => {
  manager = await startManager(new Map([["etcd", keyspace]]));
});

after(() => manager.stop());

async function commit(participants: readonly unknown[]): Promise<number> {
  const response = await fetch(`http://${manager.endpoint}/transactions/commit`, {
    method: "POST",
    headers: { "Content-Type": "application/json" },
    body: JSON.stringify({ tx: manager.newTx(), participants }),
  });
  await response.text();
  return response.status;
}

test("the check of a body ends at its first issue", async (t) => {
  let issues = 0;
  v.setSchemaMessage(() => `issue ${++issues}`);
  t.after(() => v.deleteSchemaMessage());
  assert.equal(await commit([1, 2, 3]), 400);
  assert.equal(issues, 1);
});

test("a commit cannot name participants at which recovery would never end it", async () => {
  assert.equal(await commit(["keyspace:none"]), 400);
  assert.equal(await commit(Array<string>(1001).fill("orders")), 400);
  assert.equal(manager.ledger.unfinished.size, 0);
});

test("other events run between the responses to concurrent long reads", async () => {
  const events: string[] = [];
  const read = async (): Promise<void> => {
    const body = Readable.from([Buffer.from('{"keyspace": "etcd", "key": "a"}')]);
    const request = Object.assign(body, { headers: { "content-type": "application/json" } });
    // The fake request has only the parts that the route uses.
    await manager.server.routes.get("/transactions/read")!.answer(request as unknown as IncomingMessage);
    events.push("response");
  };
  const [first, ...others] = [read(), read(), read()];
  await first;
  setImmediate(() => events.push("other"));
  await Promise.all(others);
  assert.ok(events.slice(0, 3).includes("other"));
});
