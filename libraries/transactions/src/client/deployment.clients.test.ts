/** What a real deployment needs: restricted roles, short-lived passwords, quick recovery, and monitoring. */

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { branchId, Commit, nameAt, type RecoveryEvent } from "@quorate/commit/ledger";
import { until } from "@quorate/testkit/wait";

import { Administration, applySchema } from "../administration.ts";
import { PooledClient, query } from "../enlist/pools.fixture.ts";
import { addresses, administer, createDatabase, SERVERS, urlOf } from "../participants/databases.fixture.ts";
import { schemaStatements } from "../participants/schema.ts";
import { candidatesOf, Directory } from "../participants/directory.ts";
import { type Branch, type Participant, withPassword } from "../participants/participant.ts";
import { collecting } from "../services.fixture.ts";
import { perform, systemTimers } from "../tasks.ts";
import { type DistributedTransaction, Transactions, type TransactionsOptions } from "./index.ts";
import { newTxId } from "./transaction.ts";

const HOUR_MS = 3_600_000;
const { a, m } = addresses;
let lastId = 0;

function open(t: TestContext, { participants, ...options }: TransactionsOptions<Record<string, string>>): PooledClient {
  const transactions = new PooledClient(participants, { retry: true, ...options });
  t.after(() => transactions.close());
  return transactions;
}

function insertInto(...names: readonly string[]): (tx: DistributedTransaction) => Promise<void> {
  return async (tx) => {
    for (const name of names) await query(tx, name, `INSERT INTO items VALUES (${++lastId}, 1)`);
  };
}

/** Runs a transaction with a timeout of an hour up to its decision. The test then decides it, or ends its sessions. */
async function prepare(t: TestContext, decider: "a" | "m") {
  const directory = new Directory(candidatesOf({ a, m }));
  const participants = directory.connect(1, true);
  t.after(() => participants.close());
  const id = newTxId((await directory.check(decider)).ledger, Date.now() + HOUR_MS);
  const branches = new Map<string, Promise<Branch>>();
  for (const name of ["a", "m"]) {
    const participant = (await participants.get(name))!;
    assert.ok(participant.type === "postgres" || participant.type === "mariadb");
    const branch = await participant.begin(nameAt(name, id, decider), { lockMs: 5000, idleMs: HOUR_MS });
    await branch.write(`INSERT INTO items VALUES (${++lastId}, 1)`);
    branches.set(name, Promise.resolve(branch));
  }
  const refuse = () => assert.fail("a database decides");
  const commit = new Commit(
    { id, decidedBy: decider, databases: [], deadlineMs: performance.now() + HOUR_MS, branches },
    { timers: systemTimers, participants, begin: refuse },
  );
  // The prepares last until the deciding branch has taken its claim, as those of a slow client do.
  const observer = directory.connect(1, true);
  t.after(() => observer.close());
  const database: Participant = (await observer.get(decider))!;
  for (const begun of branches.values()) {
    const branch = await begun;
    const prepareNow = branch.prepare.bind(branch);
    branch.prepare = () => until("the claim is taken", () => database.isClaimed!(id)).then(prepareNow);
  }
  await perform(commit.prepare());
  const kill = async (): Promise<void> => {
    for (const branch of branches.values()) (await branch).abandon();
  };
  return { tx: branchId(id, decider), commit, kill };
}

test("a role that may not create tables is told the command, and works once that has run", async (t) => {
  const { password } = SERVERS.postgres;
  await createDatabase("postgres", "shop");
  await createDatabase("mariadb", "shop");
  await administer("postgres", "shop", `CREATE ROLE app LOGIN PASSWORD '${password}'; GRANT ALL ON items TO app`);
  await administer("mariadb", "shop", `CREATE USER app IDENTIFIED BY '${password}'`);
  await administer("mariadb", "shop", "GRANT SELECT, INSERT ON shop.* TO app");
  const urls = { a: urlOf("postgres", "shop"), m: urlOf("mariadb", "shop") };
  const admins = { a: urls.a, m: urlOf("mariadb", "shop", SERVERS.mariadb.adminUrl) };
  const asApp = (name: "a" | "m") => withPassword(urls[name].replace("bank@", "app@"), password);
  const transactions = open(t, { participants: { a: asApp("a"), m: asApp("m") } });
  for (const name of ["a", "m"] as const) {
    await assert.rejects(
      transactions.run(insertInto(name), { using: [name] }),
      /quorate schema transactions .*--grant/,
    );
    const admin = { url: withPassword(admins[name], password) };
    await applySchema(admin, schemaStatements(admin.url, "app"));
    await applySchema(admin, schemaStatements(admin.url, "app"));
  }
  const run = () => transactions.commit(insertInto("a", "m"), { key: "order 1", isolation: "serializable" });
  assert.equal((await run()).tx, (await run()).tx);
  // A migration tool that drops every table that it does not know finds none of ours in the application's schema.
  const tables = "SELECT table_name AS name FROM information_schema.tables WHERE table_schema IN ('public', 'shop')";
  for (const type of ["postgres", "mariadb"] as const) {
    assert.deepEqual(await administer(type, "shop", tables), [{ name: "items" }]);
  }
});

test("Quorate's own connections ask a function for the password", async (t) => {
  let token = "expired";
  const secret = () => (token === "" ? Promise.reject(new Error("no token")) : Promise.resolve(token));
  const calls = Object.entries({ a: urlOf("postgres", "a"), m: urlOf("mariadb", "m") }).map(([name, url]) => {
    const transactions = new Transactions({ participants: { [name]: { url, secret } } });
    t.after(() => transactions.close());
    return () => transactions.run(async () => {});
  });
  for (const call of calls) await assert.rejects(call(), /password/);
  token = "";
  for (const call of calls) await assert.rejects(call(), /[am]: its secret function has failed: no token/);
  token = SERVERS.postgres.password;
  for (const call of calls) await call();
});

for (const [decider, follower] of [
  ["a", "m"],
  ["m", "a"],
] as const) {
  test(`recovery spares a slow client, and frees a dead one's locks before the deadline (${decider} decides)`, async (t) => {
    const events: RecoveryEvent[] = [];
    const [slow, dead] = [await prepare(t, decider), await prepare(t, decider)];
    const transactions = open(t, { participants: { a, m }, logger: collecting(events) });
    await until("both are in doubt", () => transactions.stats().participants[follower]!.inDoubt === 2);
    assert.ok(transactions.stats().oldestInDoubtMs > 0);
    await dead.kill();
    await until("the dead one is rolled back", () => transactions.stats().participants[follower]!.inDoubt === 1);
    assert.deepEqual(
      events.find(({ type }) => type === "settled"),
      { type: "settled", participant: follower, tx: dead.tx, outcome: "aborted" },
    );
    assert.deepEqual(await perform(slow.commit.decide()), { type: "committed", tx: slow.tx, pending: [] });
    await until("nothing is in doubt", () => transactions.stats().oldestInDoubtMs === 0);
  });
}

test("the counters tell commits, aborts and retries apart", async (t) => {
  const transactions = open(t, { participants: { a, m } });
  let conflicts = 2;
  await transactions.run(async (tx) => {
    if (conflicts-- > 0) await query(tx, "a", "DO 'BEGIN RAISE serialization_failure; END'");
  });
  await assert.rejects(transactions.run(() => Promise.reject(new Error("sold out"))));
  const { committed, aborted, unknown, retries } = transactions.stats();
  assert.deepEqual([committed, aborted, unknown, retries], [1, 1, 0, 2]);
  assert.match(transactions.metrics(), /^quorate_tx_runs_total\{outcome="aborted"\} 1$/m);
  assert.match(transactions.metrics(), /^quorate_tx_retries_total 2$/m);
});

// This test comes last, because it drops the tables of `a`.
test("a branch whose deciding database has lost our tables is reported, and stays prepared", async (t) => {
  const { tx, kill } = await prepare(t, "a");
  await kill();
  await administer("postgres", "a", "DROP SCHEMA quorate_tx CASCADE");
  const events: RecoveryEvent[] = [];
  const transactions = open(t, { participants: { a, m }, logger: collecting(events) });
  await until("the branch is logged", () => events.some(({ type }) => type === "undecidable"));
  assert.deepEqual(
    events.flatMap((each) => (each.type === "undecidable" ? [each.tx] : [])),
    [tx],
  );
  assert.match(transactions.metrics(), /^quorate_tx_undecidable\{participant="m"\} 1$/m);
  const administration = new Administration({ a, m });
  t.after(() => administration.close());
  assert.equal((await administration.list()).transactions.find((each) => each.tx === tx)?.state, "undecidable");
});
