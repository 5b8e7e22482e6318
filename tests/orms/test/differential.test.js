/**
 * Runs the same concurrent programs with each ORM, first without `run` and then with each caller in a `run`, and compares
 * the outcomes. Barriers and awaited statements of a rival connection decide the interleavings, never the time.
 *
 * `run` may call a function again. So a barrier stays open once it has opened, and each attempt gets new rows from the
 * rival.
 */

import assert from "node:assert/strict";
import { after, describe, test } from "node:test";

import { clear, connect, ids, NAMES, open, rows } from "./databases.js";
import { runGuide } from "./guide.js";
import { ORMS } from "./orms.js";

const SHOW = 1;
const CALLERS = [0, 1, 2, 3];
const LEVELS = [undefined, "read committed", "repeatable read"];
let lastId = 1000;

/** What a caller does before the part that a program is about. Each leaves the branch in another state. */
const PRELUDES = {
  nothing: () => {},
  "a read": ({ count }) => count(),
  "a transaction that reads": ({ transaction, count }) => transaction(undefined, count),
  "a write and a read": async ({ insert, count }) => {
    await insert();
    await count();
  },
};

/**
 * Each program resolves to its outcome. `expected` is the outcome without `run`, which shows that the program tests what it
 * claims. `refusal` is the error with which `run` must fail instead, where the database cannot keep the behaviour.
 */
function* programs(name) {
  const isPostgres = name === "orders";
  for (const [before, prelude] of Object.entries(PRELUDES)) {
    for (const level of LEVELS) {
      const title = `after ${before}, at ${level ?? "the default level"}`;
      const isRepeatable = level === "repeatable read" || (level === undefined && !isPostgres);
      const hasWritten = before.includes("write");
      const refusal = isPostgres && isRepeatable && hasWritten ? /one snapshot/ : undefined;
      // In PostgreSQL this program is wrong at REPEATABLE READ even without `run`.
      if (!(isPostgres && isRepeatable)) {
        yield {
          title: `one seat is sold once ${title}`,
          expected: 1,
          run: oneSeat(prelude, level, !isPostgres && hasWritten),
        };
      }
      // InnoDB serves this with locking reads, for which the rival would have to wait. The seats cover that.
      if (!isPostgres && (before !== "nothing" || level === undefined)) continue;
      const expected = isRepeatable ? [1, 0] : [1, 1];
      // In PostgreSQL, the transaction shares the snapshot of the reads before it, as the guide says.
      const inside = isRepeatable && before !== "nothing" ? [0, 0] : expected;
      yield { title: `snapshots ${title}`, expected, inside, refusal, run: snapshots(prelude, level) };
    }
  }
  for (const level of isPostgres ? LEVELS : []) {
    const title = `a read sees commits that follow a writing transaction at ${level ?? "the default level"}`;
    const refusal = level === "repeatable read" ? /one snapshot/ : undefined;
    yield { title, expected: 1, refusal, run: readAfterWrite(level) };
  }
  for (const level of isPostgres ? [] : LEVELS) {
    const title = `a read sees commits that follow a transaction at ${level ?? "the default level"} that has read other rows`;
    yield { title, expected: 1, run: readAfterOtherRows(level) };
  }
}

/**
 * Four callers lock a show, count its bookings, and book its only seat if that is free.
 * @param isExclusive - Whether a caller's prelude makes the others wait for its run, so that they must meet before it.
 */
function oneSeat(prelude, level, isExclusive) {
  return async (steps) => {
    const { orm, name, caller, transaction, insert } = steps;
    const isBooking = (id) => id > SHOW && id < 100;
    const allAreReady = barrier(CALLERS);
    const book = async (index) => {
      if (isExclusive) await allAreReady(index);
      await prelude(steps);
      await allAreReady(index);
      await transaction(level, async (trx) => {
        await orm.lock(trx, SHOW);
        if (!(await orm.all(trx)).some(({ id }) => isBooking(id))) await insert(trx, 10 + index);
      });
    };
    await Promise.all(CALLERS.map((index) => caller(() => book(index))));
    return (await ids(name)).filter(isBooking).length;
  };
}

/** Observes whether a transaction sees a row that was committed just before it, and one that is committed during it. */
function snapshots(prelude, level) {
  return (steps) => {
    const { caller, transaction, rival, orm } = steps;
    return caller(async () => {
      await prelude(steps);
      const seen = [];
      const earlier = await rival();
      await transaction(level, async (trx) => {
        const sees = async (id) => (await orm.all(trx)).filter((each) => each.id === id).length;
        seen.push(await sees(earlier));
        seen.push(await sees(await rival()));
      });
      return seen;
    });
  };
}

function readAfterWrite(level) {
  return ({ orm, caller, transaction, count, rival }) =>
    caller(async () => {
      let before;
      await transaction(level, async (trx) => {
        await (orm.blindInsert ?? orm.insert)(trx, { id: ++lastId });
        before = await count(trx);
      });
      await rival();
      return (await count()) - before;
    });
}

/** The transaction reads another table, because the rival would have to wait for InnoDB's read locks in the same one. */
function readAfterOtherRows(level) {
  return ({ orm, name, transactions, caller, transaction, rival }) =>
    caller(async () => {
      await transaction(level, (trx) => (orm.blindInsert ?? orm.insert)(trx, { id: -++lastId }));
      await transactions.current?.mariadb(name).query("SELECT * FROM quorate_bank.identity");
      const id = await rival();
      return (await orm.all(orm.root())).filter((each) => each.id === id).length;
    });
}

/** Observes whether the lock on a missing row keeps a rival from inserting it, as InnoDB's gap locks do. */
function gapLock({ orm, name, caller, transaction, insert }) {
  return caller(async () => {
    await insert();
    let outcome;
    await transaction(undefined, async (trx) => {
      await orm.lock(trx, 50);
      const rival = await connect(name);
      await rival.query("SET innodb_lock_wait_timeout = 0");
      outcome = await rival.query("INSERT INTO items (id) VALUES (50)").catch(({ code }) => code);
      rival.destroy();
    });
    return outcome;
  });
}

/** Records an attempt in a second transaction, as `REQUIRES_NEW` does, and then fails in the first. */
async function independent({ name, caller, transaction, insert }) {
  const failure = new Error("the payment has failed");
  const pay = async (trx) => {
    await insert(trx, 2);
    await transaction(undefined, (own) => insert(own, 3));
    throw failure;
  };
  await caller(() => transaction(undefined, pay)).catch((error) => {
    if (error !== failure) throw error;
  });
  return ids(name);
}

/** Returns a function that waits until each of the callers has called it at least once. */
function barrier(callers) {
  const missing = new Set(callers);
  const { promise, resolve } = Promise.withResolvers();
  return (index) => {
    missing.delete(index);
    if (missing.size === 0) resolve();
    return promise;
  };
}

function stepsOf(orm, name) {
  return {
    orm,
    name,
    insert: (handle = orm.root(), id = ++lastId) => orm.insert(handle, { id }),
    count: async (handle = orm.root()) => (await orm.all(handle)).length,
    transaction: (level, work) => (level ? orm.at(level, work) : orm.transaction(orm.root(), work)),
    /** Commits a new row on another connection, and resolves to its id. */
    rival: async () => {
      const id = ++lastId;
      await rows(name, `INSERT INTO items (id) VALUES (${id})`);
      return id;
    },
  };
}

async function compare(transactions, steps, { run, expected, inside: documented = expected, refusal }) {
  const outcomeWith = async (caller) => {
    await clear();
    await rows(steps.name, `INSERT INTO items (id) VALUES (${SHOW})`);
    return run({ ...steps, transactions, caller });
  };
  const outside = await outcomeWith((work) => work());
  assert.deepEqual(outside, expected);
  const inside = outcomeWith((work) => transactions.run(work, { timeoutMs: 30_000 }));
  if (refusal === undefined) assert.deepEqual(await inside, documented);
  else await assert.rejects(inside, (error) => refusal.test(`${error.message} ${error.cause?.message}`));
}

const setUps = {};
for (const [title, { scope, parameters }] of Object.entries(ORMS)) {
  // A run with few seeds is meant to be short, so it tries only two ORMs.
  if (process.env.QUORATE_SEEDS && title !== "Drizzle" && title !== "TypeORM") continue;
  const transactions = open(parameters);
  setUps[title] = { transactions, ...(await runGuide(title, { transactions, ...scope })) };
}

for (const [title, { transactions, ...handles }] of Object.entries(setUps)) {
  for (const name of NAMES.filter((each) => each in handles)) {
    describe(`${title} on ${name}`, () => {
      const orm = ORMS[title].use(handles[name], name);
      const check = (program) => test(program.title, () => compare(transactions, stepsOf(orm, name), program));
      after(() => orm.close());
      for (const program of programs(name)) check(program);
      // These two wait for seconds, so only one ORM runs them.
      if (title !== "TypeORM") return;
      check({ title: "an independent transaction", run: independent, expected: [SHOW, 3], refusal: /outside\(\)/ });
      if (name === "stock") check({ title: "a gap lock", run: gapLock, expected: "ER_LOCK_WAIT_TIMEOUT" });
    });
  }
}
