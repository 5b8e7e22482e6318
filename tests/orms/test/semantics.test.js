/** After-commit hooks, nested runs, timeouts and retries within `run`. */

import assert from "node:assert/strict";
import { after, describe, test } from "node:test";

import {
  afterRun,
  assertItems,
  CONFLICT,
  fail,
  FAILURE,
  ids,
  NAMES,
  open,
  range,
  rows,
  SLEEP,
  untilRunning,
} from "./databases.js";
import { application, DRIVERS } from "./orms.js";

const app = await application(DRIVERS, { retry: true });
const { transactions, run } = app;
const insert = (id) => `INSERT INTO items (id) VALUES (${id})`;
after(app.close);

describe("afterCommit", () => {
  test("hooks run once, in order and outside the run, when others see the rows", async () => {
    const seen = [];
    let attempts = 0;
    await run(async (tx) => {
      await Promise.all([tx.orders.query(insert(1)), tx.stock.query(insert(2))]);
      tx.afterCommit(async () => seen.push(await ids("orders"), await ids("stock")));
      await transactions.afterCommit(() => run(async ({ id }) => seen.push(id === tx.id)));
      if (++attempts === 1) await tx.orders.query("DO $$ BEGIN RAISE SQLSTATE '40001'; END $$");
    });
    assert.deepEqual([attempts, seen], [2, [[1], [2], false]]);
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
  });
});

describe("a run within another one", () => {
  const inner = (id, options) => run(({ stock }) => stock.query(insert(id)).then(() => 7), options);

  /** Like many job queues, this one runs a job in the async context of whoever has woken it up. */
  function sharedQueue() {
    const jobs = [];
    const drain = async () => {
      for (; jobs.length > 0; jobs.shift()) await jobs[0]();
    };
    return (job) =>
      new Promise((resolve, reject) => jobs.push(() => job().then(resolve, reject)) === 1 && void drain());
  }

  test("commits by itself, with options of its own", async () => {
    await assert.rejects(
      run((tx) => app.both(tx, 1).then(() => inner(2, { key: `inner ${process.pid}`, retry: false }).then(fail))),
      FAILURE,
    );
    await assertItems([], [2]);
  });

  test("fails by itself", async () => {
    const failing = () => run((tx) => app.both(tx, 1).then(fail));
    await run((tx) => assert.rejects(failing(), FAILURE).then(() => app.both(tx, 2)));
    await assertItems([2]);
  });

  test("is no query that bypasses a handle", async () => {
    const strict = open({ orders: app.orders.orm, stock: app.stock.orm }, { strict: true });
    await strict.run(() => strict.run((tx) => app.both(tx, 1)));
    await assertItems([1]);
  });

  test("is not rolled back with a stranger's run, whose context it has inherited from a queue", async () => {
    const [enqueue, isQueued, provider] = [sharedQueue(), Promise.withResolvers(), Promise.withResolvers()];
    let refund;
    const order = run(async (tx) => {
      await app.both(tx, 1);
      await enqueue(() => (isQueued.resolve(), provider.promise));
      await refund.then(fail);
    });
    await isQueued.promise;
    refund = enqueue(() => inner(2));
    provider.resolve();
    await assert.rejects(order, FAILURE);
    await assertItems([], [2]);
  });

  test("is not refused because a run that has failed woke its queue up", async () => {
    const [enqueue, firstJob] = [sharedQueue(), Promise.withResolvers()];
    await assert.rejects(
      run(() => (void enqueue(() => firstJob.promise), fail())),
      FAILURE,
    );
    const jobs = range(20).map((id) => enqueue(() => inner(id)));
    firstJob.resolve();
    await Promise.all(jobs);
    await assertItems([], range(20));
  });
});

describe("a task that outlives its run", () => {
  test("can use the pools even with `strict`, and can start a run", async () => {
    const strict = open({ orders: app.orders.orm, stock: app.stock.orm }, { strict: true });
    for (const [id, end] of [async () => {}, fail].entries()) {
      await afterRun(strict, end, async () => {
        await app.orders.pool.query(insert(id));
        await strict.run(({ stock }) => stock.query(insert(id)));
      });
    }
    await assertItems([0, 1]);
  });

  test("gets its afterCommit hook called only if the run has committed", async () => {
    let calls = 0;
    const announce = () => transactions.afterCommit(() => calls++);
    await afterRun(transactions, async () => {}, announce);
    await assert.rejects(afterRun(transactions, fail, announce), /has ended/);
    assert.equal(calls, 1);
  });
});

for (const name of NAMES) {
  describe(name, () => {
    cancellation(name);
    savepointsAndLocks(name, app[name]);
  });
}

function cancellation(name) {
  const CANCELLED = { code: "cancelled", outcome: "never", cause: FAILURE };
  const lockAndSleep = async (tx) => {
    await tx[name].query(insert(1));
    await tx[name].query(SLEEP[name]);
  };
  /** Waits for the row's lock, which would take as long as the statement if that still ran. */
  const assertRowIsFree = () => rows(name, insert(1));

  test("a timeout cancels the running statement and frees its locks", async () => {
    await assert.rejects(run(lockAndSleep, { timeoutMs: 500 }), /time limit/);
    await assertRowIsFree();
  });

  test("so does the run's signal", async () => {
    const abort = new AbortController();
    const rejected = assert.rejects(run(lockAndSleep, { signal: abort.signal }), CANCELLED);
    await untilRunning(name, SLEEP[name]);
    abort.abort(FAILURE);
    await rejected;
    await assertRowIsFree();
  });

  test("an aborted signal keeps the work from starting, and a late one changes nothing", async () => {
    await assert.rejects(run(assert.fail, { signal: AbortSignal.abort(FAILURE) }), CANCELLED);
    const abort = new AbortController();
    const work = (tx) => (tx.afterCommit(() => abort.abort()), tx[name].query(insert(1)));
    await run(work, { signal: abort.signal });
  });
}

function savepointsAndLocks(name, { nested, transaction, raw, root, all }) {
  test("a hook belongs to the run, even if it is registered while a savepoint is open that is rolled back", async () => {
    let calls = 0;
    await run((tx) =>
      assert.rejects(
        nested(tx[name], () => (tx.afterCommit(() => calls++), fail())),
        FAILURE,
      ),
    );
    assert.equal(calls, 1);
  });

  test("a plain read passes a held row, NOWAIT fails at once, and our own lock timeout causes a retry", async () => {
    await raw(root(), insert(1));
    await transaction(async (holder) => {
      await holder.query("DELETE FROM items");
      assert.equal((await run((tx) => all(tx[name]))).length, 1);
      let calls = 0;
      await assert.rejects(run((tx) => (calls++, tx[name].query("SELECT id FROM items FOR UPDATE NOWAIT"))));
      assert.equal(calls, 1);
      await run(async (tx) => ++calls === 2 && tx[name].query("DELETE FROM items"), { timeoutMs: 6000 });
      assert.equal(calls, 3);
    });
  });
}

test("the application's own lost connection causes no retry", async () => {
  const lost = Object.assign(new Error("socket hang up"), { code: "ECONNRESET" });
  let calls = 0;
  await assert.rejects(
    run(() => (calls++, Promise.reject(lost))),
    lost,
  );
  assert.equal(calls, 1);
});

test("a transaction that recovery has refused too early runs again", async () => {
  let calls = 0;
  await run((tx) => app.both(tx, ++calls).then(() => calls === 1 && transactions.outcome(`${tx.id}.stock`)));
  await assertItems([2]);
});

test("a run that is only slow does not give way to an older one that waits for it", async () => {
  const [hasBegun, isLocked] = [Promise.withResolvers(), Promise.withResolvers()];
  const older = run(({ stock }) => (hasBegun.resolve(), isLocked.promise.then(() => stock.query("DELETE FROM items"))));
  await hasBegun.promise;
  let calls = 0;
  await run(async ({ orders, stock }) => {
    calls++;
    await stock.query(insert(1)).then(isLocked.resolve);
    await orders.query("SELECT pg_sleep(0.5)");
  });
  await older;
  assert.equal(calls, 1);
});

test("a run whose retries all wait for a lock in vain reports its time limit", async (t) => {
  // The pause before the next attempt would outlast the run, so its last error is the database's lock timeout.
  t.mock.method(Math, "random", () => 1000);
  await app.orders.transaction(async (holder) => {
    await holder.query(insert(1));
    await assert.rejects(
      run((tx) => app.both(tx, 1), { timeoutMs: 1000 }),
      { code: "unavailable" },
    );
  });
});

describe("without `retry`", () => {
  const once = (work, options) =>
    open({ orders: app.orders.orm, stock: app.stock.orm }).run(work, { timeoutMs: 60_000, ...options });

  /** Starts two runs that insert two items in opposite orders, and returns the errors. */
  async function deadlock(names, options) {
    const holds = [Promise.withResolvers(), Promise.withResolvers()];
    let calls = 0;
    const start = (own) =>
      once(async (tx) => {
        calls++;
        await tx[names[own]].query(insert(own)).then(holds[own].resolve);
        await holds[1 - own].promise;
        await tx[names[1 - own]].query(insert(1 - own));
      }, options?.[own]);
    const results = await Promise.allSettled([start(0), start(1)]);
    assert.equal(calls, 2);
    await assertItems(...NAMES.map((name) => [0, 1].filter((id) => names[id] === name)));
    return results.flatMap(({ reason }) => reason ?? []);
  }

  for (const [name, code] of Object.entries({ orders: "40P01", stock: "ER_LOCK_DEADLOCK" })) {
    test(`a deadlock within ${name} gives the database's own error`, async () => {
      const [error] = await deadlock([name, name]);
      assert.equal(error.code, code);
      assert.match(error.message, /^deadlock/i);
    });
  }

  test("a deadlock across databases rejects one run, and its error names the cures", async () => {
    const errors = await deadlock(NAMES);
    assert.deepEqual([errors.length, errors[0].code], [1, "aborted"]);
    assert.match(errors[0].message, /deadlock across databases: .*one order.*retry: true/);
  });

  test("a statement has no label, causes no probe, and may wait for a lock for all of the run's time", () =>
    once(async ({ orders, stock }) => {
      const sql =
        "SELECT current_query() AS text, pg_backend_pid() AS pid, setting FROM pg_settings WHERE name = 'lock_timeout'";
      const [{ text, pid, setting }] = (await orders.query(sql)).rows;
      await stock.query("SELECT sleep(0.05)");
      const [{ query }] = await rows("orders", `SELECT query FROM pg_stat_activity WHERE pid = ${pid}`);
      assert.deepEqual([text, query, setting > 30_000], [sql, sql, true]);
    }));

  test("a failed commit is not repeated, also if the run overrides its client's option", async () => {
    let calls = 0;
    const work = (tx) => app.both(tx, ++calls).then(() => transactions.outcome(`${tx.id}.stock`));
    await assert.rejects(run(work, { retry: false }), /nothing was committed/);
    assert.equal(calls, 1);
  });
});
