/**
 * A transaction's databases commit one after another, so some free their locks before the others have committed. These
 * tests check that a lock's next holder still sees what the previous holder has written in the other databases.
 */

import assert from "node:assert/strict";
import { beforeEach, test, type TestContext } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { atEnd } from "@quorate/testkit/cleanup";
import { PgBouncer } from "@quorate/testkit/peers/pgbouncer";
import mysql from "mysql2";

import type { DistributedTransaction } from "../client/index.ts";
import { PooledClient, query } from "../enlist/pools.fixture.ts";
import { collecting } from "../services.fixture.ts";
import { DatabaseBranch } from "./database-branch.ts";
import { MariaDbParticipant } from "./mariadb.ts";
import { addresses, created, SERVERS, urlOf } from "./databases.fixture.ts";
import { withPassword } from "./participant.ts";
import { PostgresBranch } from "./postgres-branch.ts";
import { PostgresParticipant } from "./postgres.ts";

type Name = keyof typeof addresses;
type Count = (tx: DistributedTransaction, name: Name, sql: string) => Promise<number>;

const PATIENT = { timeoutMs: 60_000 };
let lastId = 0;

beforeEach(() => created);

function open(t: TestContext, names: readonly Name[], all = addresses): PooledClient {
  const urls = Object.fromEntries(names.map((name) => [name, all[name]]));
  const client = new PooledClient(urls, { logger: collecting([]) });
  atEnd(t, () => client.close());
  return client;
}

/** Returns the address of `a` behind a pool that two runs fill. */
async function throughPgBouncer(t: TestContext): Promise<string> {
  const bouncer = new PgBouncer(SERVERS.postgres);
  atEnd(t, () => bouncer.remove());
  await bouncer.start(2);
  return withPassword(urlOf("postgres", "a", bouncer.url), SERVERS.postgres.password);
}

/** Delays the commits of prepared branches, so that a count that does not wait for them is sure to miss their rows. */
function delayCommits(t: TestContext, counted: Promise<unknown>): void {
  const settle = Reflect.get(DatabaseBranch.prototype, "settle");
  t.mock.method(DatabaseBranch.prototype, "settle", async function (this: DatabaseBranch, outcome: "committed") {
    if (this["isPrepared"]) await Promise.race([counted, sleep(500)]);
    return settle.call(this, outcome);
  });
}

const COUNTS = {
  query: async (tx, name, sql) => (await query(tx, name, sql)).length,
  "first query of a snapshot": async (tx, name, sql) => {
    await query(tx, name, "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ");
    return (await query(tx, name, sql)).length;
  },
  "stream of mysql2": async (tx, name, sql) =>
    (await Reflect.get(tx, name).connection.query(sql).stream().toArray()).length,
  "query object of pg": (tx, name, sql) => {
    const handle = Reflect.get(tx, name);
    return new Promise((resolve, reject) => {
      const query = handle.query(new handle.constructor.Query(sql));
      query.on("end", ({ rowCount }: { rowCount: number }) => resolve(rowCount)).on("error", reject);
    });
  },
} satisfies Record<string, Count>;

for (const [orders, stock, lock, way, isPooled = false] of [
  ["a", "m", "LOCK IN SHARE MODE", "query"],
  ["a", "m", "FOR UPDATE", "first query of a snapshot"],
  ["a", "b", "FOR SHARE", "query object of pg"],
  ["m", "a", "FOR UPDATE", "query"],
  ["m", "a", "FOR UPDATE", "stream of mysql2"],
  ["a", "m", "FOR UPDATE", "first query of a snapshot", true],
  ["m", "a", "FOR UPDATE", "query", true],
] as const) {
  const pooler = isPooled ? ", with only PgBouncer's address" : "";
  test(`after ${lock} in ${stock}, the next holder's ${way} finds the order in ${orders}${pooler}`, async (t) => {
    const urls = isPooled ? { ...addresses, a: await throughPgBouncer(t) } : addresses;
    const [seller, cleaner, id] = [open(t, [orders, stock], urls), open(t, [orders, stock], urls), ++lastId];
    // The first run of a client checks its databases, which takes a connection of the pooler.
    await cleaner.run(async () => {}, PATIENT);
    await seller.run((tx) => query(tx, stock, `INSERT INTO items VALUES (${id}, 1)`), PATIENT);
    const product = `SELECT * FROM items WHERE id = ${id}`;
    const [locked, counted] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    delayCommits(t, counted.promise);
    const selling = seller.run(async (tx) => {
      await query(tx, stock, `${product} ${lock}`);
      locked.resolve();
      await query(tx, orders, `INSERT INTO items VALUES (${id}, 1)`);
    }, PATIENT);
    await locked.promise;
    const cleaning = cleaner.run(async (tx) => {
      await query(tx, stock, `${product} FOR UPDATE`);
      return COUNTS[way](tx, orders, product).finally(counted.resolve);
    }, PATIENT);
    assert.equal((await Promise.all([cleaning, selling]))[0], 1);
  });
}

for (const [stock, share, lock, isPooled] of [
  ["m", "SELECT * FROM items LOCK IN SHARE MODE", "SELECT * FROM items FOR UPDATE", false],
  ["a", "SELECT pg_advisory_xact_lock(1)", "SELECT pg_advisory_xact_lock(1)", false],
  ["a", "LOCK items IN SHARE MODE", "LOCK items", true],
] as const) {
  test(`${share} guards an earlier database, although its branch is read-only and last`, async (t) => {
    const urls = isPooled ? { ...addresses, a: await throughPgBouncer(t) } : addresses;
    const [seller, cleaner] = [open(t, ["b", stock], urls), open(t, ["b", stock])];
    await cleaner.run((tx) => query(tx, stock, `INSERT INTO items VALUES (${++lastId}, 1)`), PATIENT);
    const prepare = Reflect.get(PostgresBranch.prototype, "prepare");
    for (const key of [undefined, `order ${lastId}`]) {
      const [locked, counted, id] = [Promise.withResolvers<void>(), Promise.withResolvers<void>(), ++lastId];
      const slow = t.mock.method(PostgresBranch.prototype, "prepare", async function (this: PostgresBranch) {
        await Promise.race([counted.promise, sleep(500)]);
        return prepare.call(this);
      });
      const sell = async (tx: DistributedTransaction): Promise<void> => {
        await query(tx, stock, share);
        locked.resolve();
        await query(tx, "b", `INSERT INTO items VALUES (${id}, 1)`);
      };
      const selling = seller.run(sell, { ...PATIENT, key, with: { [stock]: { accessMode: "read only" } } });
      await locked.promise;
      const cleaning = cleaner.run(async (tx) => {
        await query(tx, stock, lock);
        return COUNTS.query(tx, "b", `SELECT * FROM items WHERE id = ${id}`).finally(counted.resolve);
      }, PATIENT);
      assert.equal((await Promise.all([cleaning, selling]))[0], 1);
      slow.mock.restore();
    }
  });
}

for (const lock of ["SELECT pg_advisory_xact_lock(2)", "LOCK items IN EXCLUSIVE MODE"]) {
  test(`${lock} outlasts its session, although the run has written only in a later database`, async (t) => {
    const [seller, cleaner, id] = [open(t, ["a", "b"]), open(t, ["a", "b"]), ++lastId];
    await cleaner.run(async () => {}, PATIENT);
    const [lost, counted] = [Promise.withResolvers<void>(), Promise.withResolvers<void>()];
    const commit = Reflect.get(PostgresBranch.prototype, "commit");
    let loseSession: () => void;
    // This is what the databases see if the process dies while its commit is under way.
    async function slowCommit(this: PostgresBranch, markers?: readonly string[]) {
      loseSession();
      lost.resolve();
      await Promise.race([counted.promise, sleep(500)]);
      return commit.call(this, markers);
    }
    t.mock.method(PostgresBranch.prototype, "commit", slowCommit, { times: 1 });
    const selling = seller.run(async (tx: DistributedTransaction) => {
      await query(tx, "a", lock);
      loseSession = () => Reflect.get(tx, "a").connection.stream.destroy();
      await query(tx, "b", `INSERT INTO items VALUES (${id}, 1)`);
    }, PATIENT);
    await lost.promise;
    const cleaning = cleaner.run(async (tx) => {
      await query(tx, "a", lock);
      return COUNTS.query(tx, "b", `SELECT * FROM items WHERE id = ${id}`).finally(counted.resolve);
    }, PATIENT);
    assert.equal((await Promise.all([cleaning, selling]))[0], 1);
  });
}

test("a branch that has written nothing is prepared only if its locks guard another database's writes", async (t) => {
  const client = open(t, ["a", "b"]);
  const { mock } = t.mock.method(PostgresBranch.prototype, "prepare");
  for (const [first, second] of [
    ["SELECT pg_advisory_xact_lock(2)", "SELECT * FROM items"],
    ["SELECT * FROM items; DELETE FROM items WHERE id = -1", `INSERT INTO items VALUES (${++lastId}, 1)`],
  ] as const) {
    const work = async (tx: DistributedTransaction): Promise<void> => {
      await query(tx, "a", first);
      await query(tx, "b", second);
    };
    await client.run(work, { ...PATIENT, isolation: "serializable" });
  }
  assert.equal(mock.callCount(), 0);
});

test("read-only last branches without locks leave room in a shared pooler for storing the decision", async (t) => {
  const client = open(t, ["b", "a"], { ...addresses, a: await throughPgBouncer(t) });
  await client.run(async () => {}, PATIENT);
  const [isFull, options] = [Promise.withResolvers<void>(), { with: { a: { accessMode: "read only" } } } as const];
  let running = 0;
  const work = async (tx: DistributedTransaction): Promise<void> => {
    await query(tx, "b", `INSERT INTO items VALUES (${++lastId}, 1)`);
    await query(tx, "a", "SELECT * FROM items");
    if (++running === 2) isFull.resolve();
    await isFull.promise;
  };
  await Promise.all([client.run(work, { ...PATIENT, ...options }), client.run(work, { ...PATIENT, ...options })]);
});

test("a lock in the first of three databases guards the second, even if that one's commit fails", async (t) => {
  const [client, id] = [open(t, ["a", "b", "m"]), ++lastId];
  const settle = Reflect.get(DatabaseBranch.prototype, "settle");
  t.mock.method(DatabaseBranch.prototype, "settle", function (this: DatabaseBranch, outcome: "committed") {
    return this.participant === "b" && this["isPrepared"] ? Promise.reject(new Error()) : settle.call(this, outcome);
  });
  const recovery = t.mock.method(PostgresParticipant.prototype, "settle", async () => {});
  await client.run(async (tx) => {
    for (const name of ["a", "b"]) await query(tx, name, `INSERT INTO items VALUES (${id}, 1)`);
  }, PATIENT);
  const count = async (tx: DistributedTransaction): Promise<number> => {
    await query(tx, "a", `SELECT * FROM items WHERE id = ${id} FOR UPDATE`);
    const counting = COUNTS.query(tx, "b", `SELECT * FROM items WHERE id = ${id}`);
    await Promise.race([counting, sleep(500)]);
    recovery.mock.restore();
    return counting;
  };
  // This run leaves out the database that has decided the other one.
  assert.equal(await client.run(count, { ...PATIENT, using: ["a", "b"] }), 1);
});

test("each row of an open stream may bring a lock, so statements in an earlier database wait meanwhile", async (t) => {
  const client = open(t, ["a", "m"]);
  await client.run(async () => {}, PATIENT);
  t.mock.method(PostgresParticipant.prototype, "inDoubt", () => Promise.reject(new Error("asked")));
  const work = async (tx: DistributedTransaction): Promise<void> => {
    const rows = Reflect.get(tx, "m").connection.query("SELECT 1").stream().toArray();
    await Promise.all([query(tx, "a", "SELECT 1"), rows]);
  };
  await assert.rejects(client.run(work, PATIENT), /asked/);
});

test("the wait asks MariaDB or MySQL for commits in one round trip", async (t) => {
  const participant = new MariaDbParticipant({ name: "m", url: addresses.m, password: undefined, connections: 1 });
  t.after(() => participant.close());
  const { mock } = t.mock.method(Object.getPrototypeOf(mysql.Connection.prototype), "query");
  for (const ask of [() => participant.committedQuickly(["q.l.1.1"]), () => participant.inDoubt()]) {
    await participant.rows("DO 0");
    mock.resetCalls();
    await ask();
    assert.match(JSON.stringify(mock.calls[0]!.arguments[0]), /branches|XA RECOVER/);
  }
});

test("a statement that is held back is never sent if its run ends meanwhile, or if the wait fails", async (t) => {
  const [client, id] = [open(t, ["a", "m"]), ++lastId];
  await client.run(async () => {}, PATIENT);
  for (const isCancelled of [true, false]) {
    const [stopping, answer] = [new AbortController(), Promise.withResolvers<[]>()];
    const inDoubt = t.mock.method(PostgresParticipant.prototype, "inDoubt", () => answer.promise);
    let inserting: Promise<unknown> | undefined;
    const work = async (tx: DistributedTransaction): Promise<void> => {
      await query(tx, "m", "SELECT 1");
      inserting = query(tx, "a", `INSERT INTO items VALUES (${id}, 1)`);
      if (isCancelled) stopping.abort();
      else answer.reject(new Error("no answer"));
      await inserting.catch(() => {});
    };
    await assert.rejects(client.run(work, { ...PATIENT, signal: stopping.signal }), { outcome: "never" });
    answer.resolve([]);
    await assert.rejects(inserting!);
    inDoubt.mock.restore();
  }
  assert.deepEqual(await client.run((tx) => query(tx, "a", `SELECT * FROM items WHERE id = ${id}`), PATIENT), []);
});

test("a run that uses its two databases in their order waits for nothing", async (t) => {
  const client = open(t, ["a", "m"]);
  await client.run(async () => {}, PATIENT);
  t.mock.method(PostgresParticipant.prototype, "inDoubt", () => Promise.reject(new Error("asked")));
  await client.run(async (tx) => {
    for (const name of ["a", "a", "m", "m"]) await query(tx, name, "SELECT 1");
  }, PATIENT);
});
