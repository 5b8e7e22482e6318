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
  rows,
  SLEEP,
  untilRunning,
} from "./databases.js";
import { application, DRIVERS } from "./orms.js";

const app = await application(DRIVERS, { retry: true });
const { transactions, run } = app;
const insert = (id) => `INSERT INTO items (id) VALUES (${id})`;
const LATE = { code: "refused", message: /has ended.*transactions\.outside/ };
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

describe("a nested run", () => {
  const inner = (options) => transactions.run(({ stock }) => stock.query(insert(1)).then(() => 7), options);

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
    const failing = () => run(({ stock }) => stock.query(insert(1)).then(fail)).catch(() => {});
    await assert.rejects(run(failing), { message: /nested run has failed/, cause: FAILURE });
    assert.deepEqual(await ids("stock"), []);
  });

  test("joins only a run of its own object", async () => {
    const other = open({ orders: app.orders.orm });
    await assert.rejects(
      run(() => other.run(({ orders }) => inner().then(() => orders.query(insert(2)))).then(fail)),
      FAILURE,
    );
    await assertItems([2], []);
  });

  test("is separate within `outside`", async () => {
    await assert.rejects(
      run(() => transactions.outside(inner).then(fail)),
      FAILURE,
    );
    assert.deepEqual(await ids("stock"), [1]);
  });

  test("refuses options that cannot take effect, and must be awaited", async () => {
    for (const options of [{ key: "k" }, { isolation: "serializable" }, { with: { stock: {} } }]) {
      await assert.rejects(
        run(() => inner(options)),
        /outer run/,
      );
    }
    await assert.rejects(
      run(() => inner(), { using: ["stock"] }),
      /it cannot use orders/,
    );
    const never = () => new Promise(() => {});
    await assert.rejects(
      run(async () => void transactions.run(never)),
      /await each nested run/,
    );
  });
});

describe("a task that outlives its run", () => {
  test("can use the pools even with `strict`, but needs `outside` for a run if its own has failed", async () => {
    const strict = open({ orders: app.orders.orm, stock: app.stock.orm }, { strict: true });
    for (const [id, end] of [async () => {}, fail].entries()) {
      await afterRun(strict, end, async () => {
        await app.orders.pool.query(insert(id));
        const start = () => strict.run(({ stock }) => stock.query(insert(id)));
        if (end === fail) await assert.rejects(start(), LATE);
        await (end === fail ? strict.outside(start) : start());
      });
    }
    await assertItems([0, 1]);
  });

  test("cannot repeat its nested run after a retry has committed", async () => {
    const committed = Promise.withResolvers();
    let late;
    await run(async ({ orders }) => {
      if (late !== undefined) return;
      late = committed.promise.then(() => run((tx) => app.both(tx, 1)));
      await orders.query(CONFLICT);
    });
    committed.resolve();
    await assert.rejects(late, LATE);
    await assertItems([]);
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

  for (const isNested of [false, true]) {
    test(`so does the signal of ${isNested ? "a nested" : "a"} run`, async () => {
      const abort = new AbortController();
      const start = () => run(lockAndSleep, { signal: abort.signal });
      const rejected = assert.rejects(isNested ? run(start) : start(), CANCELLED);
      await untilRunning(name, SLEEP[name]);
      abort.abort(FAILURE);
      await rejected;
      await assertRowIsFree();
    });
  }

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

  test("a deadlock across databases ends at the time limit, and its error names the cures", async () => {
    const [error] = await deadlock(NAMES, [{ timeoutMs: 4000 }]);
    assert.equal(error.code, "unavailable");
    assert.match(error.message, /at stock: .*one order.*retry: true/);
  });

  test("a statement has no label, causes no probe, and may wait for a lock for all of the run's time", () =>
    once(async ({ orders, stock }) => {
      const sql =
        "SELECT current_query() AS text, pg_backend_pid() AS pid, setting FROM pg_settings WHERE name = 'lock_timeout'";
      const [{ text, pid, setting }] = (await orders.query(sql)).rows;
      await stock.query("SELECT sleep(0.2)");
      const [{ query }] = await rows("orders", `SELECT query FROM pg_stat_activity WHERE pid = ${pid}`);
      assert.deepEqual([text, query, setting > 30_000], [sql, sql, true]);
    }));

  test("a failed commit is not repeated, also if the run overrides its client's option", async () => {
    let calls = 0;
    const work = (tx) => app.both(tx, ++calls).then(() => transactions.outcome(`${tx.id}.stock`));
    await assert.rejects(run(work, { retry: false }), /nothing was committed/);
    assert.equal(calls, 1);
  });

  test("a run cannot join one that may be repeated", () =>
    assert.rejects(
      run(() => run(assert.fail, { retry: false })),
      /outer run needs retry: false/,
    ));
});
