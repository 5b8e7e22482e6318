/** Statements that would end a transaction of PostgreSQL in the middle of a run, in the first and the last database. */

import assert from "node:assert/strict";
import { beforeEach, test, type TestContext } from "node:test";

import { PooledClient, query } from "../enlist/pools.fixture.ts";
import { addresses, administer, created } from "./databases.fixture.ts";

const NAMES = ["a", "b"] as const;
const HIDDEN = String.raw`SELECT '\''; COMMIT; SELECT ''`;

beforeEach(() => created);

/** Writes a row in both databases, and then sends the queries to one of them. */
function runWith(t: TestContext, name: string, send: (ask: (text: string) => Promise<unknown>) => Promise<unknown>) {
  const client = new PooledClient({ a: addresses.a, b: addresses.b }, { retry: true });
  t.after(() => client.close());
  return client.run(async (tx) => {
    for (const each of NAMES) await query(tx, each, "INSERT INTO items VALUES (1, 1)");
    await send((text) => query(tx, name, text));
    throw new Error("sold out");
  });
}

function counts(): Promise<number[]> {
  return Promise.all(NAMES.map(async (name) => (await administer("postgres", name, "TABLE items")).length));
}

for (const name of NAMES) {
  test(`no statement commits the branch in ${name} alone`, async (t) => {
    await administer("postgres", name, "CREATE PROCEDURE commits() LANGUAGE plpgsql AS 'BEGIN COMMIT; END'");
    for (const [reason, ...texts] of [
      [/sold out/, "CREATE TABLE other AS TABLE items", "TRUNCATE other", "BEGIN"],
      [/invalid transaction termination/, "CALL commits()"],
      [/invalid transaction termination/, "DO 'BEGIN COMMIT; END'"],
      [/COMMIT is refused/, "SELECT 1; COMMIT AND CHAIN"],
      [/COMMIT is refused/, "SET standard_conforming_strings = off", HIDDEN],
    ] as const) {
      const run = runWith(t, name, async (ask) => {
        for (const text of texts) await ask(text);
      });
      await assert.rejects(run, reason);
      assert.deepEqual(await counts(), [0, 0], texts.join());
    }
  });
}

test("a commit that could not be foreseen is reported, even if a new transaction follows it", async (t) => {
  // The second query is checked before the server has reported the new setting.
  const run = runWith(t, "a", (ask) =>
    Promise.all([ask("SET standard_conforming_strings = off"), ask(`${HIDDEN}; BEGIN`)]),
  );
  await assert.rejects(run, { outcome: "unknown", message: /^a: .* writes there may be committed/ });
  assert.deepEqual(await counts(), [1, 0]);
});
