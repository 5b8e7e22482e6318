/** Errors in answer to the deciding commit, which a proxy may send whether or not the server has committed. */

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { PooledClient, query } from "../enlist/pools.fixture.ts";
import { addresses, administer } from "./databases.fixture.ts";
import { Link } from "./link.ts";

const ERRORS = { a: { severity: "ERROR", code: "XX000" }, m: { errno: 2013, sqlState: "HY000" } };
const CONFLICTS = {
  a: { severity: "ERROR", code: "40001" },
  m: { errno: 1213, sqlState: "40001", code: "ER_LOCK_DEADLOCK" },
};
let lastId = 0;

/** Lets the server end the next deciding branch with `end`, and replaces its answer by an error. */
function failCommit(t: TestContext, end: "COMMIT" | "ROLLBACK", fields: object): void {
  for (const method of ["rows", "send"] as const) {
    const real: (this: Link, sql: string) => Promise<unknown> = Reflect.get(Link.prototype, method);
    t.mock.method(Link.prototype, method, async function (this: Link, sql: string) {
      if (typeof sql !== "string" || !/; COMMIT$|COMMIT AND NO CHAIN|ONE PHASE/.test(sql)) return real.call(this, sql);
      t.mock.restoreAll();
      await real.call(this, end === "COMMIT" ? sql : sql.replace("COMMIT", end).replace(" ONE PHASE", ""));
      throw Object.assign(new Error("the commit has failed"), fields);
    });
  }
}

for (const [first, last] of [
  ["a", "m"],
  ["m", "a"],
] as const) {
  /** Inserts a row in both databases. Resolves to the run's error, its attempts, and the rows in each database. */
  const runWith = async (t: TestContext, end: "COMMIT" | "ROLLBACK", fields: object) => {
    const client = new PooledClient({ [first]: addresses[first], [last]: addresses[last] }, { retry: true });
    t.after(() => client.close());
    const id = ++lastId;
    let attempts = 0;
    const running = client.run(async (tx) => {
      for (const name of [first, last]) await query(tx, name, `INSERT INTO items VALUES (${id}, 0)`);
      if (++attempts === 1) failCommit(t, end, fields);
    });
    const error: unknown = await running.catch((thrown: unknown) => thrown);
    const select = `SELECT id FROM items WHERE id = ${id}`;
    const found = await Promise.all([administer("postgres", "a", select), administer("mariadb", "m", select)]);
    return { error, attempts, rows: found.map(({ length }) => length) };
  };

  test(`a run commits everywhere if ${last} has committed, although the answer was an error`, async (t) => {
    for (const fields of [ERRORS[last], CONFLICTS[last]])
      assert.deepEqual(await runWith(t, "COMMIT", fields), { error: undefined, attempts: 1, rows: [1, 1] });
  });

  test(`the caller gets the error of the commit if ${last} has rolled back`, async (t) => {
    const { error, attempts, rows } = await runWith(t, "ROLLBACK", ERRORS[last]);
    assert.deepEqual([{ ...Object(error) }, attempts, rows], [ERRORS[last], 1, [0, 0]]);
    assert.match(String(error), /nothing was committed: .*the commit has failed/);
  });

  test(`a conflict at the commit in ${last} is retried`, async (t) => {
    assert.deepEqual(await runWith(t, "ROLLBACK", CONFLICTS[last]), { error: undefined, attempts: 2, rows: [1, 1] });
  });
}
