/** Deadlocks, shortages of connections and of prepared slots, and branches that only read. */

import assert from "node:assert/strict";
import { beforeEach, test, type TestContext } from "node:test";

import type { Outcome } from "@quorate/commit";
import { PgBouncer } from "@quorate/testkit/peers/pgbouncer";
import { until } from "@quorate/testkit/wait";
import pg from "pg";

import type { DistributedTransaction, TransactionsOptions } from "../client/index.ts";
import { PooledClient, query } from "../enlist/pools.fixture.ts";
import { DatabaseBranch } from "./database-branch.ts";
import { addresses, administer, SERVERS, urlOf } from "./databases.fixture.ts";
import { withPassword } from "./participant.ts";

/**
 * A very long timeout for transactions. It makes the lock timeout, which is half as long, exceed the tests' own time
 * limit. So a test passes only if its deadlock is resolved without the lock timeout.
 */
const PATIENT = { timeoutMs: 600_000 };
const BOUNDED = { timeout: 120_000 };
const NAMES = ["a", "b", "m"];
const ADD = "UPDATE items SET amount = amount + 1 WHERE id = 1";
const READ = "SELECT amount FROM items WHERE id = 1";

type Options = Partial<TransactionsOptions<Record<string, string>>>;

function outside(name: string, text: string): ReturnType<typeof administer> {
  return administer(name === "m" ? "mariadb" : "postgres", name, text);
}

async function amounts(...names: readonly string[]): Promise<readonly unknown[]> {
  return Promise.all(names.map(async (name) => (await outside(name, READ))[0]?.["amount"]));
}

async function markerRows(name: string): Promise<number> {
  const table = name === "m" ? "quorate_m.branches" : "quorate_tx.branches";
  return (await outside(name, `SELECT branch FROM ${table} WHERE state <> 'refused'`)).length;
}

/** Adds 1 in each of the databases, in this order. */
function adding(...names: readonly string[]): (tx: DistributedTransaction) => Promise<void> {
  return async (tx) => {
    for (const name of names) await query(tx, name, ADD);
  };
}

/** Returns a function that resolves once it was called `count` times. */
function barrier(count: number): () => Promise<void> {
  const { promise: opened, resolve: open } = Promise.withResolvers<void>();
  return () => {
    if (--count === 0) open();
    return opened;
  };
}

/** Returns the addresses in an order in which the database `last` decides. */
function withLast(last: string): Record<string, string> {
  return Object.fromEntries(
    Object.entries(addresses).toSorted(([one], [other]) => +(one === last) - +(other === last)),
  );
}

/** Opens a new client. Clients share no state, so they behave like separate processes. */
function openClient(t: TestContext, options: Options = {}): PooledClient {
  const { participants = addresses, ...others } = options;
  const client = new PooledClient(participants, { retry: true, ...others });
  t.after(() => client.close());
  return client;
}

beforeEach(async () => {
  for (const name of NAMES) {
    await outside(name, "DELETE FROM items");
    await outside(name, "INSERT INTO items VALUES (1, 0)");
  }
});

for (const cycle of [
  ["a", "m"],
  ["m", "a"],
  ["a", "b"],
  ["a", "m", "b"],
]) {
  test(
    `the oldest transaction wins a deadlock across ${cycle.join(", ")}, and the others run again`,
    BOUNDED,
    async (t) => {
      const allHoldLocks = barrier(cycle.length);
      const attempts = cycle.map(() => 0);
      const runs = [];
      for (const [i, name] of cycle.entries()) {
        const holdsLock = barrier(2);
        const work = async (tx: DistributedTransaction): Promise<void> => {
          attempts[i]!++;
          await query(tx, name, ADD);
          await Promise.all([holdsLock(), allHoldLocks()]);
          await query(tx, cycle[(i + 1) % cycle.length]!, ADD);
        };
        runs.push(openClient(t).run(work, PATIENT));
        await holdsLock();
      }
      await Promise.all(runs);
      assert.deepEqual(
        await amounts(...cycle),
        cycle.map(() => 2),
      );
      assert.ok(attempts[0] === 1 && Math.max(...attempts) > 1, `attempts: ${attempts.join()}`);
    },
  );
}

test("without retry, callers queue for hot rows, with keys and when serializable", BOUNDED, async (t) => {
  const client = openClient(t, { retry: false });
  const times = (options: object) =>
    Promise.all(Array.from({ length: 12 }, () => client.run(adding("m", "a"), { ...PATIENT, ...options })));
  for (const options of [{}, { isolation: "serializable" }, { key: "once" }]) await times(options);
  assert.deepEqual(await amounts("a", "m"), [25, 25]);
});

for (const connections of [20, 2]) {
  test(`callers with opposite lock orders all commit on ${connections} connections`, BOUNDED, async (t) => {
    const clients = [openClient(t, { connections }), openClient(t, { connections })];
    const callers = Array.from({ length: 12 }, async (_, i) => {
      const work = i < 6 ? adding("a", "m") : adding("m", "a");
      for (let run = 0; run < 4; run++) await clients[i % 2]!.run(work, PATIENT);
    });
    await Promise.all(callers);
    assert.deepEqual(await amounts("a", "m"), [48, 48]);
  });
}

test("a prepared branch commits while transactions that wait for it fill PgBouncer", BOUNDED, async (t) => {
  const bouncer = new PgBouncer(SERVERS.postgres);
  await bouncer.start(2);
  const a = withPassword(urlOf("postgres", "a", bouncer.url), SERVERS.postgres.password);
  const client = openClient(t, { participants: { ...addresses, a } });
  t.after(() => bouncer.remove());
  const works = [adding("a", "m"), adding("a", "m"), adding("m", "a")];
  await Promise.all(Array.from({ length: 15 }, (_, i) => client.run(works[i % 3]!, PATIENT)));
  assert.deepEqual(await amounts("a", "m"), [15, 15]);
});

for (const reader of ["a", "m"]) {
  test(`a branch in ${reader} that writes nothing takes no part in the commit`, async (t) => {
    const client = openClient(t, { participants: withLast("b") });
    const others = NAMES.filter((name) => name !== reader);
    const before = await markerRows(reader);
    for (const accessMode of ["read only", "read write"] as const) {
      for (const writers of [[], others.slice(1), others]) {
        const work = async (tx: DistributedTransaction): Promise<void> => {
          // MariaDB cannot tell whether a statement has written, so there the branch must be read-only or unused.
          if (accessMode === "read only") await query(tx, reader, READ);
          else if (reader === "a") await query(tx, reader, `${ADD} AND amount < 0`);
          await adding(...writers)(tx);
        };
        await client.run(work, { with: { [reader]: { accessMode } } });
      }
    }
    assert.equal(await markerRows(reader), before);
    assert.deepEqual(await amounts(...others), [2, 4]);
  });

  test(`${reader} decides although its branch is READ ONLY, which refuses writes`, async (t) => {
    const client = openClient(t, { connections: 1, participants: withLast(reader) });
    const others = NAMES.filter((name) => name !== reader);
    const options = { with: { [reader]: { accessMode: "read only" } } } as const;
    await client.run(adding(...others), options);
    await assert.rejects(client.run(adding(...NAMES), options), /read.only/i);
    await client.run(adding(reader));
    assert.deepEqual(await amounts(...NAMES), [1, 1, 1]);
  });
}

test("the changes of a run that has resolved are visible at once", async (t) => {
  // A commit that the run did not wait for would usually still be faster than our read. So this test also counts the
  // commits that the databases have confirmed by the time the run resolves. The deciding database needs no such commit.
  // oxlint-disable-next-line typescript/unbound-method -- It is called with its branch below.
  const { settle } = DatabaseBranch.prototype;
  let confirmed = 0;
  t.mock.method(DatabaseBranch.prototype, "settle", async function (this: DatabaseBranch, outcome: Outcome) {
    await settle.call(this, outcome);
    if (outcome === "committed") confirmed++;
  });
  const client = openClient(t, { participants: withLast("b") });
  const id = await client.run((tx) => adding(...NAMES)(tx).then(() => tx.id));
  assert.equal(confirmed, 2);
  assert.deepEqual(await amounts(...NAMES), [1, 1, 1]);
  await openClient(t).visible(id);
});

test("a run that only reads uses up its idempotency key", async (t) => {
  const client = openClient(t);
  await client.run((tx) => query(tx, "m", READ), { key: "read" });
  await client.run(adding("m"), { key: "read" });
  assert.deepEqual(await amounts("m"), [0]);
});

for (const older of ["a", "m"] as const) {
  test(
    `a deadlock between the drivers' prepared statements is broken, if the older run holds ${older}`,
    BOUNDED,
    async (t) => {
      const client = openClient(t);
      const add = {
        a: (tx: object) => Reflect.get(tx, "a").query({ name: "add", text: ADD }),
        m: (tx: object) => Reflect.get(tx, "m").execute(ADD),
      };
      const [isLocked, bothHoldLocks] = [barrier(2), barrier(2)];
      const run = (first: "a" | "m") =>
        client.run(async (tx) => {
          await add[first](tx);
          await Promise.all([isLocked(), bothHoldLocks()]);
          await add[first === "a" ? "m" : "a"](tx);
        }, PATIENT);
      await Promise.all([run(older), isLocked().then(() => run(older === "a" ? "m" : "a"))]);
      assert.deepEqual(await amounts("a", "m"), [2, 2]);
    },
  );
}

test(
  "behind PgBouncer, a run's level and settings reach no other client, and its statement can be cancelled",
  BOUNDED,
  async (t) => {
    const bouncer = new PgBouncer(SERVERS.postgres);
    await bouncer.start(1);
    const a = withPassword(urlOf("postgres", "a", bouncer.url), SERVERS.postgres.password);
    const [client, other] = [
      openClient(t, { participants: { ...addresses, a } }),
      new pg.Pool({ connectionString: a }),
    ];
    const lastClient = openClient(t, { participants: { m: addresses.m, a } });
    t.after(() => other.end().then(() => bouncer.remove()));
    const settings = async () => (await other.query("SHOW ALL")).rows;
    // The check of our tables loads this module, which adds its settings to the list.
    await other.query("LOAD 'plpgsql'");
    const before = await settings();
    const work = (tx: DistributedTransaction) =>
      query(tx, "a", "SET LOCAL work_mem = 77").then(() => adding("a", "m")(tx));
    for (const each of [client, lastClient]) await each.run(work, { isolation: "serializable" });
    assert.deepEqual(await settings(), before);
    await assert.rejects(
      client.run((tx) => query(tx, "a", `${ADD}; SELECT pg_sleep(1000)`), { timeoutMs: 500 }),
      /time limit/,
    );
    await outside("a", ADD);
    assert.deepEqual(await amounts("a", "m"), [3, 2]);
  },
);

test("the deciding branch holds its claim for as long as its commit takes", async (t) => {
  await outside(
    "b",
    `CREATE FUNCTION linger() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN
      WHILE EXISTS (SELECT FROM pg_prepared_xacts) LOOP PERFORM pg_sleep(0.01); END LOOP; RETURN NULL; END $$;
    CREATE CONSTRAINT TRIGGER linger AFTER UPDATE ON items INITIALLY DEFERRED FOR EACH ROW EXECUTE PROCEDURE linger()`,
  );
  t.after(() => outside("b", "DROP FUNCTION linger CASCADE"));
  const running = openClient(t, { participants: withLast("b") }).run(adding("a", "b"), PATIENT);
  const lingering = "SELECT pid FROM pg_stat_activity WHERE wait_event = 'PgSleep'";
  await until(async () => (await outside("b", lingering)).length > 0);
  const claims = await outside("b", "SELECT 1 FROM pg_locks WHERE locktype = 'advisory' AND mode = 'ShareLock'");
  const [prepared] = await outside("a", "SELECT gid FROM pg_prepared_xacts");
  await outside("a", `COMMIT PREPARED '${String(prepared?.["gid"])}'`);
  await running;
  assert.equal(claims.length, 1);
});

test("a write within a SELECT is prepared", async (t) => {
  await outside("a", `CREATE FUNCTION adds() RETURNS int LANGUAGE sql AS '${ADD}; SELECT 1'`);
  await outside("m", `CREATE FUNCTION adds() RETURNS int DETERMINISTIC BEGIN ${ADD}; RETURN 1; END`);
  const before = [await markerRows("a"), await markerRows("m")];
  const work = (tx: DistributedTransaction) => Promise.all(["a", "m"].map((name) => query(tx, name, "SELECT adds()")));
  await openClient(t, { participants: withLast("b") }).run(work);
  assert.deepEqual([(await markerRows("a")) - 1, (await markerRows("m")) - 1], before);
});

test("a transaction runs again if a branch that only read has lost its locks", async (t) => {
  let attempts = 0;
  await openClient(t).run(async (tx) => {
    const [row] = await query(tx, "m", "SELECT connection_id() AS id FROM items LOCK IN SHARE MODE");
    if (++attempts === 1) await outside("m", `KILL ${String(row?.["id"])}`);
    await query(tx, "a", ADD);
  });
  assert.deepEqual([attempts, await amounts("a")], [2, [1]]);
});

test("a slow statement runs once although an older transaction waits for another", BOUNDED, async (t) => {
  const client = openClient(t);
  const [isLocked, isDone] = [barrier(2), barrier(2)];
  const holder = client.run(async (tx) => {
    await query(tx, "a", ADD);
    await Promise.all([isLocked(), isDone()]);
  }, PATIENT);
  await isLocked();
  const older = client.run(adding("b", "a"), PATIENT);
  const waiting = "SELECT FROM pg_stat_activity WHERE wait_event_type = 'Lock'";
  await until("the older one waits", async () => (await outside("a", waiting)).length > 0);
  let statements = 0;
  await client.run(async (tx) => {
    await query(tx, "a", "INSERT INTO items VALUES (2, 0)");
    await query(tx, "m", READ);
    statements++;
    await query(tx, "m", "SELECT sleep(0.2)");
  }, PATIENT);
  await Promise.all([isDone(), holder, older]);
  assert.equal(statements, 1);
});

test("the isolation level of a branch can be set after a slow statement in another", async (t) => {
  await openClient(t).run(async (tx) => {
    await query(tx, "a", "SET LOCAL work_mem = '1MB'");
    await query(tx, "m", "SELECT sleep(0.1)");
    await query(tx, "a", "SET TRANSACTION ISOLATION LEVEL SERIALIZABLE");
  });
});

test("more callers than PostgreSQL has prepared slots all commit", BOUNDED, async (t) => {
  await SERVERS.postgres.stop();
  await SERVERS.postgres.start(["max_prepared_transactions=2"]);
  let id = 1;
  const insert = (tx: DistributedTransaction) =>
    Promise.all(["a", "m"].map((name) => query(tx, name, `INSERT INTO items VALUES (${++id}, 0)`)));
  const client = openClient(t);
  await Promise.all(Array.from({ length: 20 }, () => client.run(insert, PATIENT)));
  assert.equal((await outside("a", "SELECT id FROM items")).length, 21);
});
