/** After-commit hooks, nested runs, timeouts and retries within `run`. */

import assert from "node:assert/strict";
import { after, describe, test } from "node:test";

import { afterRun, assertItems, fail, FAILURE, ids, NAMES, open, rows, SLEEP, untilRunning } from "./databases.js";
import { application, DRIVERS } from "./orms.js";

const app = await application(DRIVERS);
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
    for (const options of [
      { key: "k" },
      { isolation: "serializable" },
      { decidedBy: "stock" },
      { with: { stock: {} } },
    ]) {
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
  test("can use the pools and start a run, even with `strict`", async () => {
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
  await run((tx) => app.both(tx, ++calls).then(() => calls === 1 && transactions.outcome(`${tx.id}.orders`)));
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
