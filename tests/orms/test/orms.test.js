/** The same checks with each ORM, set up by its lines in the guide. Each check gets new pools. */

import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { setTimeout } from "node:timers/promises";

import {
  assertItems,
  connect,
  fail,
  FAILURE,
  NAMES,
  open,
  range,
  rows,
  saying,
  setUp,
  SLEEP,
  untilRunning,
} from "./databases.js";
import { application, ORMS } from "./orms.js";

const ENDED = saying(/has ended|already|has been called|closed|ended/i);
const SESSION_LOCK = {
  orders: {
    take: "SELECT pg_advisory_lock(4711)::text",
    release: "SELECT pg_advisory_unlock(4711)",
    isFree: "SELECT pg_try_advisory_xact_lock(4711) AS free",
  },
  stock: {
    take: "SELECT GET_LOCK('job', 5)",
    release: "SELECT RELEASE_LOCK('job')",
    isFree: "SELECT IS_FREE_LOCK('job') AS free",
  },
};
await setUp("orders", "CREATE TABLE IF NOT EXISTS later (id int UNIQUE DEFERRABLE INITIALLY DEFERRED)");
for (const name of NAMES) await setUp(name, "CREATE TABLE IF NOT EXISTS hot (id int PRIMARY KEY, n int)");

await setUp("stock", "CREATE TABLE IF NOT EXISTS scrap (id int)");
const HAS_BINARY_LOG = (await rows("stock", "SELECT @@log_bin AS isOn"))[0].isOn === 1;

const FOR_ALL = {
  async "lets no statement commit half a run unnoticed, whichever database decides"({ run, both, orders, stock }) {
    for (const last of NAMES) {
      for (const [orm, name, sql] of [
        [orders, "orders", "COMMIT AND CHAIN"],
        [stock, "stock", "TRUNCATE scrap"],
        [stock, "stock", "COMMIT AND CHAIN"],
      ]) {
        // The tests have no raw SQL for Prisma 8.
        if (orm.raw === undefined) continue;
        const isReported = HAS_BINARY_LOG && name === "stock" && last === "stock";
        const refusal = saying(isReported ? /may be committed/ : /COMMIT is refused|XAER_RMFAIL/);
        await assert.rejects(
          run((tx) => both(tx, 1).then(() => orm.raw(tx[name], sql)), { last }),
          refusal,
        );
        await assertItems([], isReported ? [1] : []);
        await rows("stock", "DELETE FROM items");
      }
    }
  },

  async "commits and aborts in both databases, whichever decides"({ run, both, orders, stock }) {
    for (const [id, last] of NAMES.entries()) {
      assert.equal(await run((tx) => both(tx, id).then(() => 7), { last }), 7);
      await assert.rejects(
        run((tx) => both(tx, 5).then(fail), { last }),
        (error) => error === FAILURE,
      );
    }
    await both({ orders: orders.root(), stock: stock.root() }, 2);
    await assertItems([0, 1, 2]);
  },
  async "an error that has failed PostgreSQL's transaction aborts the run, even if it is caught"({ run, both }) {
    for (const last of NAMES) {
      await assert.rejects(run((tx) => both(tx, 1).then(() => both(tx, 1).catch(() => {})), { last }));
    }
    await assertItems([]);
  },
  async "each level sees what it should, and a plain read blocks nobody"(app) {
    let id = 0;
    for (const [isolationLevel, expected] of [
      ["read committed", [1, 1]],
      ["repeatable read", [0, 0]],
      [undefined, [1, 0]],
    ]) {
      const news = async (name, handle) => {
        const before = await app[name].all(handle);
        await rows(name, `INSERT INTO items (id) VALUES (${++id})`);
        return (await app[name].all(handle)).length - before.length;
      };
      const options = Object.fromEntries(NAMES.map((name) => [name, app[name].options({ isolationLevel })]));
      assert.deepEqual(
        await app.run((tx) => Promise.all(NAMES.map((name) => news(name, tx[name]))), { with: options }),
        expected,
      );
    }
  },
  async "a serializable run with a key commits once"({ run, both }) {
    const options = { isolation: "serializable", key: crypto.randomUUID() };
    await Promise.all(range(3).map(() => run((tx) => both(tx, 1), options)));
    await assertItems([1]);
  },
  async "a query through the outer ORM is independent, and an error with `strict`"(app) {
    const strict = open({ orders: app.orders.orm, stock: app.stock.orm }, { strict: true });
    for (const name of NAMES) {
      const { all, insert, root } = app[name];
      const work = async (tx) => {
        await app.both(tx, 1);
        assert.equal((await all(root())).length, 0);
        await insert(root(), 2).then(fail);
      };
      await assert.rejects(app.run(work), FAILURE);
      await assert.rejects(
        strict.run(() => insert(root(), 3).catch(() => {})),
        new RegExp(`bypassed the handle of ${name}`),
      );
      await strict.run(() => strict.outside(() => insert(root(), 4)));
    }
    await strict.run((tx) => app.both(tx, 5));
    await assertItems([2, 4, 5]);
  },
  async "a handle refuses writes after its run, also while its connection serves the next"(app) {
    const kept = [await app.run(async (tx) => tx)];
    const abort = new AbortController();
    await assert.rejects(
      app.run((tx) => (kept.push(tx), fail())),
      FAILURE,
    );
    await assert.rejects(
      app.run((tx) => new Promise(() => abort.abort(kept.push(tx))), { signal: abort.signal }),
      { code: "cancelled" },
    );
    const writeLate = async () => {
      for (const tx of kept) for (const name of NAMES) await assert.rejects(app[name].insert(tx[name], 1), ENDED);
    };
    await writeLate();
    await app.run(writeLate);
    await assertItems([]);
  },
  async "tasks that go on writing after another has thrown leave no row"(app) {
    for (const round of range(6)) {
      let tasks;
      const write = async (name, handle) => {
        for (const id of range(12)) await app[name].insert(handle, id);
      };
      const work = (tx) =>
        Promise.all((tasks = [setTimeout(round).then(fail), ...NAMES.map((name) => write(name, tx[name]))]));
      await assert.rejects(app.run(work), FAILURE);
      await Promise.allSettled(tasks);
    }
    await assertItems([]);
  },
  async "a statement that commits by itself in the last database is reported at once"({ run, both, stock }) {
    let isRefused;
    const work = async (tx) => {
      await both(tx, 1);
      await stock.raw(tx.stock, "DROP TABLE IF EXISTS missing");
      isRefused = await stock.insert(tx.stock, 2).then(
        () => false,
        () => true,
      );
    };
    // Without a binary log, the branch is an XA transaction, in which the server refuses the statement itself.
    await assert.rejects(
      run(work),
      HAS_BINARY_LOG ? { code: "participant", outcome: "unknown" } : saying(/XAER_RMFAIL/),
    );
    assert.equal(isRefused, HAS_BINARY_LOG ? true : undefined);
    await assertItems([], HAS_BINARY_LOG ? [1] : []);
  },
  async "more callers than connections each look for their order and insert it, in one attempt"({ run, both, stock }) {
    let calls = 0;
    const place = async (tx, id) => {
      calls++;
      await stock.raw(tx.stock, `SELECT id FROM items WHERE id = ${id}`);
      await setTimeout(10);
      await both(tx, id);
    };
    await Promise.all(
      range(40).map((id) => run((tx) => place(tx, id), { using: id % 2 ? NAMES : NAMES.toReversed() })),
    );
    await assertItems(range(40));
    assert.equal(calls, 40);
  },
  async "runs that time out while they wait for the pool leave its connections usable"({ run, both, stock }) {
    const [first, release] = [Promise.withResolvers(), Promise.withResolvers()];
    const holders = range(10).map(() => run(() => (first.resolve(), release.promise), { using: ["stock"] }));
    await first.promise;
    const options = { timeoutMs: 200, with: { stock: stock.options({ accessMode: "read only" }) } };
    await Promise.all(range(12).map(() => assert.rejects(run(assert.fail, options), /time limit/)));
    release.resolve();
    await Promise.all([...holders, ...range(12).map((id) => run((tx) => both(tx, id)))]);
    await assertItems(range(12));
  },
};

/** These checks need plain SQL, which we do not send through Prisma 8. */
const WITH_SQL = {
  async "a deferred constraint aborts both databases, and no commit hook runs"({ run, both, orders, stock }) {
    let hooks = 0;
    stock.subscribe?.("afterTransactionCommit", () => hooks++);
    const work = async (tx) => {
      await both(tx, 1);
      stock.afterCommit?.(tx.stock, () => hooks++);
      await orders.raw(tx.orders, "INSERT INTO later VALUES (1), (1)");
    };
    for (const last of NAMES) await assert.rejects(run(work, { last }), { code: "23505" });
    await assertItems([]);
    assert.equal(hooks, 0);
  },
  async "ten callers on a hot row need one attempt each, and other code on the pool is not harmed"(app) {
    for (const name of NAMES) {
      await setUp(name, "DELETE FROM hot", "INSERT INTO hot VALUES (1, 0)");
      const other = NAMES.find((each) => each !== name);
      const add = (handle) => app[name].raw(handle, "UPDATE hot SET n = n + 1 WHERE id = 1");
      const place = async (tx, id) => {
        await app[name].raw(tx[name], "SELECT n FROM hot WHERE id = 1");
        await app[other].insert(tx[other], id);
        await add(tx[name]);
      };
      // At its default level, MariaDB from 11.6 on fails this program in ordinary transactions too.
      const options = { with: { stock: app.stock.options({ isolationLevel: "read committed" }) } };
      await Promise.all(
        range(10).flatMap((id) => [
          app.run((tx) => place(tx, id), { ...options, retry: id < 5 }),
          add(app[name].root()),
        ]),
      );
      assert.deepEqual(await rows(name, "SELECT n FROM hot"), [{ n: 20 }]);
    }
    assert.equal(app.transactions.stats().retries, 0);
  },
  async "a deadlock across the databases is broken, whichever the older run waits in"(app) {
    for (const [id, order] of [NAMES, NAMES.toReversed()].entries()) {
      const holds = [Promise.withResolvers(), Promise.withResolvers()];
      const work = async (tx, index) => {
        await app[order[index]].insert(tx[order[index]], id);
        holds[index].resolve();
        await holds[1].promise;
        await app[order[1 - index]].insert(tx[order[1 - index]], id);
      };
      const start = (index) => app.run((tx) => work(tx, index), { timeoutMs: 3_600_000 });
      // The younger one gives way, and then finds the older one's rows.
      await Promise.all([
        start(0),
        assert.rejects(
          // Runs that begin in the same millisecond get their ages by chance.
          holds[0].promise.then(() => setTimeout(2)).then(() => start(1)),
          saying(/duplicate|unique/i),
        ),
      ]);
    }
    await assertItems([0, 1]);
  },
  async "the victim of a deadlock runs again, even if it catches the error in a savepoint"({ run, both, stock }) {
    const rival = await connect("stock");
    // The server chooses the smaller transaction as the victim.
    for (const sql of ["BEGIN", `INSERT INTO items (id) VALUES ${range(50).map((id) => `(${id + 2})`)}`])
      await rival.query(sql);
    let end;
    await run(async (tx) => {
      await end;
      await both(tx, 1);
      end ??= rival.query("INSERT INTO items (id) VALUES (1)").then(() => rival.query("ROLLBACK"));
      await stock.nested(tx.stock, (inner) => stock.insert(inner, 2)).catch(() => {});
      await stock.insert(tx.stock, 3).catch(() => {});
    });
    rival.release();
    await assertItems([1], [1, 2, 3]);
  },
  async "a cancellation stops the running statement and frees its locks"(app) {
    for (const name of NAMES) {
      const abort = new AbortController();
      let task;
      const work = (tx) => (task = app.both(tx, 1).then(() => app[name].raw(tx[name], SLEEP[name])));
      const rejected = assert.rejects(app.run(work, { signal: abort.signal }), { code: "cancelled" });
      await untilRunning(name, SLEEP[name]);
      abort.abort();
      await rejected;
      await assert.rejects(task);
    }
    await app.run((tx) => app.both(tx, 1));
    assert.equal(app.transactions.stats().retries, 0);
  },
  async "a session's lock is freed if the run has kept the function from releasing it"(app) {
    const failures = {
      cancellation: (_tx, abort) => (abort.abort(), setTimeout(20)),
      refusal: (tx, _abort, name) =>
        app[name].raw(tx[name], name === "orders" ? "END" : "DROP TABLE IF EXISTS missing"),
    };
    for (const name of NAMES) {
      const { take, release, isFree } = SESSION_LOCK[name];
      for (const [kind, failure] of Object.entries(failures)) {
        const abort = new AbortController();
        let task;
        const work = async (tx) => {
          await app[name].raw(tx[name], take);
          await failure(tx, abort, name).finally(() => app[name].raw(tx[name], release));
        };
        await assert.rejects(app.run((tx) => (task = work(tx)), { signal: abort.signal }));
        await assert.rejects(task);
        // The server frees the lock when it notices the closed socket. The limit is below the pools' idle timeouts.
        for (let polls = 0; !(await rows(name, isFree))[0].free; polls++) {
          assert.ok(polls < 250, `${name} keeps the lock after a ${kind}`);
          await setTimeout(20);
        }
      }
    }
  },
  async "a function that throws keeps its connections"(app) {
    const seen = [];
    const work = async (tx) => {
      const [orders] = await app.orders.raw(tx.orders, "SELECT pg_backend_pid() AS id");
      const [stock] = await app.stock.raw(tx.stock, "SELECT connection_id() AS id");
      seen.push([orders.id, stock.id]);
      await fail();
    };
    // Some pools hand out their ten connections in turn.
    for (const _ of range(12)) await assert.rejects(app.run(work), FAILURE);
    for (const index of [0, 1]) assert.ok(new Set(seen.map((ids) => ids[index])).size < 12);
  },
  async "a lost connection causes a retry, also after the last query"(app) {
    for (const id of range(4)) {
      const name = NAMES[id % 2];
      let calls = 0;
      await app.run(async (tx) => {
        const [{ pid }] = await app[name].raw(
          tx[name],
          `SELECT ${id % 2 ? "connection_id" : "pg_backend_pid"}() AS pid`,
        );
        if (id >= 2) await app.both(tx, id);
        if (calls++ === 0) await rows(name, id % 2 ? `KILL ${pid}` : `SELECT pg_terminate_backend(${pid})`);
        await setTimeout(30);
        if (id < 2) await app.both(tx, id);
      });
    }
    await assertItems(range(4));
  },
};

const WITH_STREAMS = {
  async "a stream reads the run's rows, and one that is left open does not keep the run's locks"(app) {
    for (const name of NAMES.filter((each) => app[each].stream)) {
      const { raw, stream } = app[name];
      const fill = (handle) => raw(handle, `INSERT INTO items (id) VALUES ${range(300).map((id) => `(${id})`)}`);
      let left;
      const careless = async ({ [name]: handle }) => {
        await fill(handle);
        left = (await stream(handle, "SELECT a.id FROM items a, items b, items c"))[Symbol.asyncIterator]();
        await left.next().then(fail);
      };
      await assert.rejects(app.run(careless), FAILURE);
      await left.return();
      const read = async ({ [name]: handle }) =>
        Array.fromAsync(await fill(handle).then(() => stream(handle, "SELECT id FROM items")));
      assert.equal((await app.run(read)).length, 300);
    }
  },
};

const WITH_HOOKS = {
  async "its commit hooks run when both databases have committed, and their errors are only logged"(app, t) {
    const printed = t.mock.method(console, "error", () => {});
    const hook = () => assertItems([1]).then(fail);
    const work = async (tx) => {
      await app.both(tx, 1);
      for (const name of NAMES) app[name].afterCommit?.(tx[name], hook);
    };
    for (const name of NAMES) app[name].subscribe?.("afterTransactionCommit", hook);
    await assert.rejects(
      app.run((tx) => work(tx).then(fail)),
      FAILURE,
    );
    await app.run(work);
    assert.deepEqual(
      printed.mock.calls.map((call) => call.arguments[1]),
      [FAILURE, FAILURE],
    );
  },
};

const WITH_SUBSCRIBERS = {
  async "a hook before the commit can write, register a hook of ours, or abort the run"({
    run,
    both,
    stock,
    transactions,
  }) {
    let [refuses, mails] = [true, 0];
    stock.subscribe("beforeTransactionCommit", async (handle) => {
      await stock.insert(handle, 9);
      await transactions.afterCommit(() => mails++);
      if (refuses) throw FAILURE;
    });
    await assert.rejects(
      run((tx) => both(tx, 1)),
      FAILURE,
    );
    refuses = false;
    await run((tx) => both(tx, 1));
    await assertItems([1], [1, 9]);
    assert.equal(mails, 1);
  },
  async "a hook after the rollback can start a run"({ run, orders, stock }) {
    const hook = Promise.withResolvers();
    const record = () => run((tx) => stock.insert(tx.stock, 1), { using: ["stock"] });
    orders.subscribe("afterTransactionRollback", () => hook.resolve(record()));
    await Promise.all([assert.rejects(run(fail), FAILURE), hook.promise]);
    await assertItems([], [1]);
  },
  async "a hook that fails after the BEGIN leaks no connection"({ run, orders }) {
    orders.subscribe("afterTransactionStart", fail);
    for (const _ of range(12)) await assert.rejects(run(assert.fail), FAILURE);
  },
};

const WITH_OWN_END = {
  async "a handle's own commit or rollback fails the run, and the pool's next user is outside it"(app, t) {
    t.mock.method(console, "warn", () => {});
    for (const name of NAMES) {
      for (const end of ["commit", "rollback"]) {
        await assert.rejects(
          app.run((tx) =>
            app
              .both(tx, 1)
              .then(() => tx[name][end]())
              .catch(() => {}),
          ),
          /has ended the transaction/,
        );
      }
      await app[name].insert(app[name].root(), 2);
    }
    await assertItems([2]);
  },
};

const OWN = {
  "pg and mysql2": WITH_STREAMS,
  Kysely: WITH_STREAMS,
  Knex: { ...WITH_STREAMS, ...WITH_OWN_END },
  Sequelize: { ...WITH_HOOKS, ...WITH_OWN_END },
  Drizzle: {
    async "a consistent snapshot begins with the transaction"({ run, stock }) {
      const work = (tx) => stock.insert(stock.root(), 1).then(() => stock.all(tx.stock));
      assert.deepEqual(await run(work, { with: { stock: { withConsistentSnapshot: true } } }), []);
    },
  },
  "Prisma 7": {
    async "its own timeout aborts both databases"({ run, both }) {
      const work = (tx) => both(tx, 1).then(() => setTimeout(600));
      for (const name of NAMES) await assert.rejects(run(work, { with: { [name]: { timeout: 300 } } }));
      await run((tx) => both(tx, 1));
    },
  },
  "Prisma 8": {
    async "runs go on after its check of an idle connection has failed"({ run, both, orders }) {
      await run((tx) => both(tx, 1));
      // Prisma checks a connection that has been idle for a second.
      await setTimeout(1100);
      orders.pool.once("acquire", ({ connection: { stream } }) => (stream.write = () => stream.destroy()));
      await run((tx) => both(tx, 2));
      await assertItems([1, 2]);
    },
  },
  TypeORM: {
    ...WITH_STREAMS,
    ...WITH_HOOKS,
    ...WITH_SUBSCRIBERS,
    async "a hook after the commit can use its manager and start a run, while the function's tasks cannot write"({
      run,
      orders,
      stock,
    }) {
      const inHook = Promise.withResolvers();
      let late;
      stock.subscribe("afterTransactionCommit", async (manager) => {
        inHook.resolve();
        await late;
        await stock.insert(manager, 1);
        await run((tx) => orders.insert(tx.orders, 1), { using: ["orders"] });
      });
      await run(
        async (tx) =>
          void (late = assert.rejects(
            inHook.promise.then(() => stock.insert(tx.stock, 2)),
            ENDED,
          )),
      );
      await assertItems([1]);
    },
  },
  MikroORM: {
    ...WITH_HOOKS,
    ...WITH_SUBSCRIBERS,
    async "its flush is part of the run"(app) {
      const create = (...ids) =>
        app.run(async (tx) => NAMES.map((name, index) => tx[name].create(app[name].Item, { id: ids[index] })));
      await create(1, 1);
      await assert.rejects(create(2, 1), { name: "UniqueConstraintViolationException" });
      await assertItems([1]);
    },
    async "a run within another transaction is separate, and does not suspend that one"({ run, stock }) {
      const work = async (em) => {
        await run((tx) => stock.insert(tx.stock, 1).then(() => stock.insert(em, 2)));
        await stock.insert(stock.db.em, 3).then(fail);
      };
      await assert.rejects(stock.transaction(work), FAILURE);
      await assertItems([], [1]);
    },
  },
};

for (const title of Object.keys(ORMS)) {
  describe(title, () => {
    for (const [fact, check] of Object.entries({ ...FOR_ALL, ...(title !== "Prisma 8" && WITH_SQL), ...OWN[title] })) {
      test(fact, { timeout: 120_000 }, async (t) => {
        const app = await application(title, { retry: true });
        await check(app, t).finally(app.close);
      });
    }
  });
}
