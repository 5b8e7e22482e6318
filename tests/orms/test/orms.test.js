/** Each ORM, set up by its lines in the guide, within `run`. */

import assert from "node:assert/strict";
import { after, describe, test } from "node:test";
import { setTimeout } from "node:timers/promises";

import { connect, ids, NAMES, open, rows } from "./databases.js";
import { runGuide } from "./guide.js";
import { ORMS } from "./orms.js";

const FAILURE = new Error("the application has failed");
const OPTIONS = { timeoutMs: 60_000 };
const setUps = {};

for (const [title, { scope, parameters }] of Object.entries(ORMS)) {
  const transactions = open(parameters);
  setUps[title] = { transactions, ...(await runGuide(title, { transactions, ...scope })) };
}

for (const [title, { transactions, ...handles }] of Object.entries(setUps)) {
  for (const name of NAMES.filter((each) => each in handles)) {
    describe(`${title} on ${name}`, () => {
      const orm = ORMS[title].use(handles[name], name);
      const run = (work) => transactions.run(work, OPTIONS);
      const insert = (id, handle = orm.root()) => orm.insert(handle, { id });
      const transaction = (work) => orm.transaction(orm.root(), work);
      after(() => orm.close());
      for (const tests of [atomicity, nesting, conflicts]) tests({ orm, name, run, insert, transaction });
    });
  }
}

test("Prisma's batches of two runs stay in their runs", async () => {
  const { transactions, orders } = setUps["Prisma 7"];
  const both = Promise.withResolvers();
  let count = 0;
  const run = (id) =>
    transactions.run(async () => {
      if (++count === 2) both.resolve();
      await both.promise;
      await orders.$transaction([orders.item.create({ data: { id } })]);
      if (id === 2) throw FAILURE;
    }, OPTIONS);
  await Promise.all([run(1), assert.rejects(run(2), FAILURE)]);
  assert.deepEqual(await ids("orders"), [1]);
});

function atomicity({ orm, name, run, insert, transaction }) {
  const other = name === "orders" ? "stock" : "orders";
  const write = async (tx) => {
    await insert(1);
    await transaction((trx) => insert(2, trx));
    await (other === "stock" ? tx.mariadb(other) : tx.postgres(other)).query("INSERT INTO items (id) VALUES (3)");
    assert.deepEqual(await ids(name), []);
  };

  test("commits with another database", async () => {
    await run(write);
    assert.deepEqual([await ids(name), await ids(other)], [[1, 2], [3]]);
  });

  test("aborts with another database", async () => {
    await assert.rejects(
      run((tx) => write(tx).then(fail)),
      FAILURE,
    );
    assert.deepEqual([await ids(name), await ids(other)], [[], []]);
  });

  test("a query that starts only when it is awaited belongs to the run that returns it", async () => {
    await run((tx) => {
      // Until the end of the run this row is visible only in its branch.
      const branch = name === "stock" ? tx.mariadb(name) : tx.postgres(name);
      void branch.query("INSERT INTO items (id) VALUES (1)");
      return orm.all(orm.root());
    }).then((value) => assert.equal(value.length, 1));
  });

  test("a query after the end of its run is refused", async () => {
    const end = Promise.withResolvers();
    let late;
    await run(async () => {
      await insert(1);
      late = end.promise.then(() => insert(2));
    });
    end.resolve();
    await assert.rejects(late, (error) => /has ended/.test(`${error.message} ${error.cause?.message}`));
    assert.deepEqual(await ids(name), [1]);
  });

  test("outside a run it commits and rolls back alone, and values are the same as within", async () => {
    const at = new Date("2024-03-31T01:30:00Z");
    await transaction((trx) => orm.insert(trx, { id: 1, at }));
    await assert.rejects(
      transaction((trx) => Promise.resolve(insert(2, trx)).then(fail)),
      FAILURE,
    );
    await run(() => orm.insert(orm.root(), { id: 3, at }));
    const items = await orm.all(orm.root());
    assert.deepEqual(
      items.map((item) => [item.id, item.at]).toSorted(([a], [b]) => a - b),
      [
        [1, at],
        [3, at],
      ],
    );
    assert.deepEqual(await run(() => orm.all(orm.root())), items);
  });
}

function nesting({ orm, name, run, insert, transaction }) {
  const failing = (id) => async (trx) => {
    await insert(id, trx);
    fail();
  };

  test("its transactions and their nested ones roll back only their own rows", async () => {
    const nested = orm.nested ?? orm.transaction;
    await run(async () => {
      await insert(1);
      await assert.rejects(transaction(failing(2)), FAILURE);
      await transaction(async (trx) => {
        await insert(3, trx);
        await assert.rejects(nested(trx, failing(4)), FAILURE);
        await nested(trx, (inner) => insert(5, inner));
      });
    });
    assert.deepEqual(await ids(name), [1, 3, 5]);
  });

  test("a rollback spares transactions and queries that overlap with it", async () => {
    await run(async () => {
      const others = [insert(2), transaction((trx) => insert(3, trx))];
      await Promise.all([assert.rejects(transaction(failing(1)), FAILURE), ...others, insert(4)]);
    });
    assert.deepEqual(await ids(name), [2, 3, 4]);
  });

  test("the run goes on after the failure of a query that it has caught", async () => {
    await run(async () => {
      await insert(1);
      await assert.rejects(async () => await insert(2 ** 40));
      await insert(2);
    });
    assert.deepEqual(await ids(name), [1, 2]);
  });
}

function conflicts({ orm, name, run, insert, transaction }) {
  test("the victim of a deadlock runs again, whatever the application throws", () => deadlock(fail));
  if (name === "stock") {
    // The server has rolled back the whole branch, not only the savepoint.
    test("it also does if the application ignores the error", () => deadlock(() => {}));
  }

  async function deadlock(onError) {
    const rival = await connect(name);
    // MariaDB chooses the smaller transaction, PostgreSQL the one that looks for the deadlock.
    await rival.query(name === "orders" ? "BEGIN; SET LOCAL deadlock_timeout = '1h'" : "BEGIN");
    await rival.query(`INSERT INTO items (id) VALUES ${Array.from({ length: 50 }, (_, i) => `(${i + 2})`)}`);
    let attempts = 0;
    let end;
    await run(async () => {
      await end;
      await insert(1);
      if (++attempts === 1) {
        end = rival.query("INSERT INTO items (id) VALUES (1)").then(() => rival.query("ROLLBACK"));
        while (name === "orders" && (await rows(name, "SELECT FROM pg_locks WHERE NOT granted")).length === 0);
      }
      await transaction((trx) => insert(2, trx)).catch(onError);
    });
    rival.release();
    assert.deepEqual([attempts, await ids(name)], [2, [1, 2]]);
  }

  test("more waiting runs than the pool has connections leave room for the holder of the lock", async () => {
    const start = Promise.withResolvers();
    const waiters = Array.from({ length: 12 }, () => start.promise.then(() => run(() => insert(1))).catch(() => {}));
    await run(async () => {
      await insert(1);
      start.resolve();
      await setTimeout(200);
      await insert(2);
    });
    await Promise.all(waiters);
    assert.deepEqual(await ids(name), [1, 2]);
  });

  test("a transaction gets the isolation level that it asks for", async () => {
    await rows(name, "INSERT INTO items (id) VALUES (1)");
    await run(() =>
      orm.at("serializable", async (trx) => {
        await orm.all(trx);
        // At this level a plain read locks its rows, though in PostgreSQL the lock blocks nobody.
        if (name === "stock") {
          await assert.rejects(rows(name, "SELECT id FROM items FOR UPDATE NOWAIT"));
        } else {
          assert.ok((await rows(name, "SELECT FROM pg_locks WHERE mode = 'SIReadLock'")).length > 0);
        }
      }),
    );
  });
}

function fail() {
  throw FAILURE;
}
