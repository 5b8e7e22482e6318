/** After-commit hooks, nested runs, timeouts and read replicas within `run`. */

import assert from "node:assert/strict";
import { after, describe, test } from "node:test";

import { mysqlDriver, mysqlPool } from "quorate/mysql2";
import { pgDriver, pgPool } from "quorate/pg";
import { deferCommitHooks } from "quorate/transactions";
import { Sequelize } from "sequelize";
import { DataSource } from "typeorm";

import { connect, ids, NAMES, open, ORDERS_URL, rows, STOCK_URL } from "./databases.js";
import { runGuide } from "./guide.js";
import { ORMS } from "./orms.js";

const FAILURE = new Error("the application has failed");
const transactions = open({ flags: "-FOUND_ROWS" });
const run = (work, options) => transactions.run(work, { timeoutMs: 60_000, ...options });
const fail = () => Promise.reject(FAILURE);
const insert = (id) => `INSERT INTO items (id) VALUES (${id})`;
const POOLS = {
  orders: pgPool(transactions, "orders"),
  stock: mysqlPool(transactions, "stock", { flags: "-FOUND_ROWS" }).promise(),
};
const { orders, stock } = POOLS;
/** A statement that outlasts the test's deadline unless it is cancelled. */
const SLEEP = { orders: "SELECT pg_sleep(1000)", stock: "SELECT sleep(1000)" };
const hookSetUps = {};
for (const title of ["Sequelize", "TypeORM", "MikroORM"]) {
  hookSetUps[title] = await runGuide(title, { transactions, ...ORMS[title].scope });
}
after(() => Promise.all([orders.end(), stock.end()]));

describe("afterCommit", () => {
  test("hooks run once, in order and outside the run, when others see the rows", async () => {
    const seen = [];
    let attempts = 0;
    await run(async (tx) => {
      await Promise.all([orders.query(insert(1)), stock.query(insert(2))]);
      tx.afterCommit(async () => seen.push(await ids("orders"), await ids("stock")));
      await transactions.afterCommit(() => seen.push(transactions.current));
      if (++attempts === 1) await orders.query("DO $$ BEGIN RAISE SQLSTATE '40001'; END $$");
    });
    assert.deepEqual([attempts, seen], [2, [[1], [2], undefined]]);
  });

  test("no hook runs after an abort, or for a key that has committed before", async () => {
    let calls = 0;
    const work = async (tx) => tx.afterCommit(() => calls++);
    await assert.rejects(
      run((tx) => work(tx).then(fail)),
      FAILURE,
    );
    assert.equal(calls, 0);
    await Promise.all([1, 2, 3].map(() => run(work, { key: `hook ${process.pid}` })));
    assert.equal(calls, 1);
  });

  test("a failed hook is reported, and stops neither the run nor later hooks", async (t) => {
    let calls = 0;
    const printed = t.mock.method(console, "error", () => {});
    const tx = await run(async (own) => {
      own.afterCommit(fail);
      own.afterCommit(() => calls++);
      return own;
    });
    assert.deepEqual([printed.mock.calls.map((call) => call.arguments[1]), calls], [[FAILURE], 1]);
    assert.throws(() => tx.afterCommit(() => {}), /has ended/);
    await transactions.afterCommit(() => calls++);
    assert.equal(calls, 2);
    assert.throws(() => deferCommitHooks(transactions, orders), /needs an instance/);
  });
});

/** For each ORM, subscribes `hook` to its commits. It may return a function that does so for a single transaction. */
const SUBSCRIBE = {
  Sequelize: (_, hook) => (trx) => trx.afterCommit(hook),
  TypeORM: (db, hook) => {
    const afterTransactionCommit = ({ manager }) => manager.query("SELECT 1").then(hook);
    db.subscribers.push({ afterTransactionCommit });
  },
  MikroORM: (db, hook) => {
    db.em.getEventManager().registerSubscriber({ afterTransactionCommit: hook });
  },
};

for (const [title, handles] of Object.entries(hookSetUps)) {
  for (const name of NAMES) {
    test(`the hooks of ${title} on ${name} run after the real commit, as without a run`, async (t) => {
      const orm = ORMS[title].use(handles[name], name);
      t.after(() => orm.close());
      const seen = [];
      const subscribe = SUBSCRIBE[title](handles[name], async () => seen.push(await ids(name)));
      const write = (id, end = () => {}) =>
        orm.transaction(orm.root(), async (trx) => {
          subscribe?.(trx);
          await orm.insert(trx, { id });
          await end();
        });
      await write(1);
      await run(() => write(2));
      await assert.rejects(
        run(() => write(3).then(fail)),
        FAILURE,
      );
      await run(() => assert.rejects(write(4, fail), FAILURE));
      assert.deepEqual(seen, [[1], [1, 2]]);
    });
  }
}

describe("a nested run", () => {
  const inner = (options) => transactions.run(() => stock.query(insert(1)).then(() => 7), options);

  test("commits and aborts with the outer one", async () => {
    await assert.rejects(
      run(() => inner().then(fail)),
      FAILURE,
    );
    assert.deepEqual(await ids("stock"), []);
    const value = await run(() => inner());
    assert.deepEqual([value, await ids("stock")], [7, [1]]);
  });

  test("keeps the outer one from committing if it fails, even if its error is caught", async () => {
    const failing = () => run(() => stock.query(insert(1)).then(fail)).catch(() => {});
    await assert.rejects(run(failing), { message: /nested run has failed/, cause: FAILURE });
    assert.deepEqual(await ids("stock"), []);
  });

  test("is separate within `outside`", async () => {
    await assert.rejects(
      run(() => transactions.outside(inner).then(fail)),
      FAILURE,
    );
    assert.deepEqual(await ids("stock"), [1]);
  });

  test("refuses options that cannot take effect, and must be awaited", async () => {
    for (const options of [{ key: "k" }, { isolation: "serializable" }, { decidedBy: "stock" }]) {
      await assert.rejects(
        run(() => inner(options)),
        /outer run/,
      );
    }
    const never = () => new Promise(() => {});
    await assert.rejects(
      run(async () => void transactions.run(never)),
      /await each nested run/,
    );
  });
});

for (const name of NAMES) {
  describe(name, () => {
    cancellation(name, POOLS[name]);
    overlaps(name, POOLS[name]);
    sessionState(name, POOLS[name]);
    replicas(name);
  });
}

function cancellation(name, pool) {
  const CANCELLED = { code: "cancelled", outcome: "never", cause: FAILURE };
  const lockAndSleep = async () => {
    await pool.query(insert(1));
    await pool.query(SLEEP[name]);
  };
  /** Waits for the row's lock, which would take as long as the statement if that still ran. */
  const assertRowIsFree = () => rows(name, insert(1));

  test("a timeout cancels the running statement and frees its locks", async () => {
    await assert.rejects(run(lockAndSleep, { timeoutMs: 500 }), /time limit/);
    await assertRowIsFree();
  });

  for (const isNested of [false, true]) {
    test(`so does the signal of ${isNested ? "a nested" : "a"} run`, async () => {
      const abort = new AbortController();
      const start = () => run(lockAndSleep, { signal: abort.signal });
      const rejected = assert.rejects(isNested ? run(start) : start(), CANCELLED);
      const list = name === "orders" ? "SELECT query FROM pg_stat_activity WHERE state = 'active'" : "SHOW PROCESSLIST";
      while (!JSON.stringify(await rows(name, list)).includes(SLEEP[name]));
      abort.abort(FAILURE);
      await rejected;
      await assertRowIsFree();
    });
  }

  test("an aborted signal keeps the work from starting, and a late one changes nothing", async () => {
    await assert.rejects(run(assert.fail, { signal: AbortSignal.abort(FAILURE) }), CANCELLED);
    const abort = new AbortController();
    const work = (tx) => (tx.afterCommit(() => abort.abort()), pool.query(insert(1)));
    await run(work, { signal: abort.signal });
  });

  test("a query's own timeout fails that query, and the run goes on", async (t) => {
    const hasty = pgPool(transactions, "orders", { query_timeout: 300 });
    t.after(() => hasty.end());
    const sleep = () => (name === "orders" ? hasty.query(SLEEP[name]) : pool.query({ sql: SLEEP[name], timeout: 300 }));
    await run(async () => {
      await assert.rejects(sleep(), /timeout/);
      await pool.query(insert(1));
    });
    assert.deepEqual(await ids(name), [1]);
  });
}

function overlaps(name, pool) {
  const transaction = async (work) => {
    const connection = await (name === "orders" ? pool.connect() : pool.getConnection());
    await connection.query("BEGIN");
    try {
      await work(connection);
      await connection.query("COMMIT");
    } finally {
      connection.release();
    }
  };

  test("a query outside a transaction never sees its uncommitted rows", async () => {
    const work = (own) => own.query(insert(1)).then(() => pool.query("SELECT id FROM items"));
    await assert.rejects(
      run(() => transaction(work), { timeoutMs: 2000 }),
      /outside\(\)/,
    );
  });

  if (name === "orders") {
    test("SET LOCAL ends with its transaction", async () => {
      const read = "SELECT current_setting('app.tenant', true) AS tenant, current_setting('TimeZone') AS zone";
      const value = await run(async () => {
        await transaction(async (own) => {
          await own.query("SET LOCAL TIME ZONE 'Asia/Tokyo'");
          await own.query("SELECT set_config('app.tenant', $1, true)", ["7"]);
          assert.deepEqual((await own.query(read)).rows, [{ tenant: "7", zone: "Asia/Tokyo" }]);
        });
        return (await pool.query(read)).rows;
      });
      assert.deepEqual(value, [{ tenant: "", zone: (await rows(name, read))[0].zone }]);
    });
    return;
  }

  test("a pool whose default is READ COMMITTED needs only one attempt", async (t) => {
    const own = mysqlPool(transactions, name, { flags: "-FOUND_ROWS" });
    t.after(() => own.promise().end());
    own.on("connection", (each) => each.query("SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED"));
    const statements = [
      insert(1),
      "SELECT id FROM items",
      "BEGIN",
      "DELETE FROM items",
      "SELECT id FROM items",
      "COMMIT",
    ];
    let attempts = 0;
    await run(async () => {
      attempts++;
      const connection = await own.promise().getConnection();
      for (const sql of statements) await connection.query(sql);
    });
    assert.equal(attempts, 1);
  });
}

function sessionState(name, pool) {
  test("an advisory lock cannot be released before the commit, and ends with the run", async () => {
    const [lock, unlock] =
      name === "orders"
        ? ["SELECT pg_advisory_lock(7)", "SELECT pg_advisory_unlock(7)"]
        : ["SELECT GET_LOCK('seat', 50)", "SELECT RELEASE_LOCK('seat')"];
    const write = () => pool.query(lock).then(() => pool.query(insert(1)));
    const careless = () => write().finally(() => pool.query(unlock).catch(() => {}));
    await assert.rejects(run(careless), /advisory lock cannot be released/);
    await run(write);
    assert.deepEqual(await ids(name), [1]);
  });

  if (name === "stock") {
    test("a single INSERT … SELECT still locks what it reads, in one attempt", async () => {
      let attempts = 0;
      const rival = await connect(name);
      await run(async () => {
        attempts++;
        await pool.query("INSERT INTO items (id) SELECT 1 FROM DUAL WHERE NOT EXISTS (SELECT id FROM items)");
        await rival.query("SET innodb_lock_wait_timeout = 1");
        await assert.rejects(rival.query(insert(2)), { code: "ER_LOCK_WAIT_TIMEOUT" });
      }).finally(() => rival.destroy());
      assert.deepEqual([attempts, await ids(name)], [1, [1]]);
    });

    // Without its lock, the session looks like a stranger that has the same ID on another server.
    test("a cancellation does not trust the session's ID", async () => {
      await run(async (tx) => {
        await tx.mariadb(name).query("DO RELEASE_ALL_LOCKS()");
        const slow = { sql: "INSERT INTO items (id) VALUES (1 + sleep(1))", timeout: 100 };
        await pool.query(slow).catch(() => {});
      });
      assert.deepEqual(await ids(name), [1]);
    });
    return;
  }

  const read =
    "SELECT coalesce(current_setting('app.tenant', true), '') AS tenant, current_setting('lock_timeout') AS wait, current_user";
  const setTenant = ["SELECT set_config($1, $2, true)", ["app.tenant", "7"]];

  test("local settings end with a single query, and the branch gets its own limits back", () =>
    run(async () => {
      const before = (await pool.query(read)).rows;
      await pool.query(...setTenant);
      await pool.query("BEGIN; SET LOCAL lock_timeout = 77; SET LOCAL ROLE NONE; SELECT 1; COMMIT");
      assert.deepEqual((await pool.query(read)).rows, before);
    }));

  test("a transaction's local settings reach no other query", async () => {
    const inTransaction = (during) => async () => {
      const own = await pool.connect();
      await own.query("BEGIN");
      await own.query(...setTenant);
      await during();
      await own.query("COMMIT");
      own.release();
      return (await pool.query(read)).rows[0].tenant;
    };
    assert.equal(await run(inTransaction(() => {})), "");
    await assert.rejects(
      run(
        inTransaction(() => pool.query(read)),
        { timeoutMs: 2000 },
      ),
      /seems to wait/,
    );
  });
}

/** Another database of the same server stands in for the replica, so that a query can tell where it has run. */
function replicas(name) {
  const isPostgres = name === "orders";
  const primary = new URL(isPostgres ? ORDERS_URL : STOCK_URL);
  const replica = Object.assign(new URL(primary), { pathname: isPostgres ? "template1" : "information_schema" });
  const where = `SELECT ${isPostgres ? "current_database" : "database"}() AS place`;
  const transactions = open({ flags: "-FOUND_ROWS" }, { [name]: [replica.href] });
  const run = (work) => transactions.run(work, { timeoutMs: 60_000 });
  const driver = (isPostgres ? pgDriver : mysqlDriver)(transactions, name, { hasCommitHooks: false });
  const type = isPostgres ? "postgres" : "mysql";
  const partsOf = ({ hostname, port, username, password, pathname }) => {
    return { host: hostname, port: Number(port), username, password, database: pathname.slice(1) };
  };
  const check = async (read) => {
    assert.equal(await read(), replica.pathname.slice(1));
    assert.equal(await run(read), primary.pathname.slice(1));
  };

  test("TypeORM reads from its replica outside a run, and from the branch inside", async (t) => {
    const replication = { master: partsOf(primary), slaves: [partsOf(replica)] };
    const flags = ["-FOUND_ROWS"];
    const db = await new DataSource({ type, driver, replication, flags }).initialize();
    t.after(() => db.destroy());
    const on = async (mode, sql) => {
      const runner = db.createQueryRunner(mode);
      return runner.query(sql).finally(() => runner.release());
    };
    await check(async () => (await on("slave", where))[0].place);
    await assert.rejects(
      run(() => on("master", insert(1)).then(fail)),
      FAILURE,
    );
    await assert.rejects(
      run(() => on("slave", insert(2))),
      /read-only/,
    );
    assert.deepEqual(await ids(name), []);
  });

  test("so does Sequelize", async (t) => {
    const replication = { write: partsOf(primary), read: [partsOf(replica)] };
    const db = new Sequelize({ dialect: type, dialectModule: driver, replication, logging: false });
    deferCommitHooks(transactions, db);
    t.after(() => db.close());
    await check(async () => (await db.query(where, { type: "SELECT" }))[0].place);
  });
}
