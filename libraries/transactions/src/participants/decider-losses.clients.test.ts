/** Tests lost branches in transactions that a database decides, with PostgreSQL and MariaDB each in both roles. */

import assert from "node:assert/strict";
import { after, before, test, type TestContext } from "node:test";

import { branchId } from "@quorate/commit/ledger";
import { PostgresServer } from "@quorate/testkit/peers/postgres";
import { until } from "@quorate/testkit/wait";

import { Administration } from "../administration.ts";
import { addressOf } from "../enlist/pools.fixture.ts";
import { newId, Observer } from "../observer.fixture.ts";
import {
  admin,
  connectAdmin,
  countItems,
  limits,
  onlyMariaDb,
  participant as stock,
  prepared,
  server,
} from "./mariadb.fixture.ts";
import type { Branch } from "./participant.ts";
import { PostgresParticipant } from "./postgres.ts";

const postgres = new PostgresServer();
const { url, password } = postgres;
const orders = new PostgresParticipant({ name: "orders", url, password, connections: 2 });

const addresses = { orders: addressOf(postgres), stock: addressOf(server) };
const operator = new Administration(addresses);

before(() => postgres.start());

after(async () => {
  await Promise.all([orders.close(), operator.close()]);
  await postgres.remove();
});

/** Starts recovery at both databases for the rest of the test, and resolves to the ids of their ledgers. */
async function recover(t: TestContext): Promise<Readonly<Record<"orders" | "stock", string>>> {
  const observer = new Observer(addresses);
  t.after(() => observer.stop());
  const ledgerOf = async (name: string) => (await observer.directory.check(name)).ledger;
  return { orders: await ledgerOf("orders"), stock: await ledgerOf("stock") };
}

function untilNothingIsInDoubt(): Promise<unknown> {
  return until("nothing is in doubt", async () => (await listed()).length === 0);
}

async function listed(): Promise<readonly string[]> {
  const { transactions, problems } = await operator.list();
  assert.deepEqual(problems, {});
  return transactions.flatMap(({ tx, state, branches }) => {
    return branches.map((branch) => `${tx} ${state} ${branch.participant} ${branch.state}`);
  });
}

/**
 * Begins the deciding branch. Without its claim, recovery would take the others for a dead client's, and abort them.
 */
async function claimed(id: string, decider: "orders" | "stock"): Promise<Branch> {
  const branch = await { orders, stock }[decider].begin(id, { ...limits, idleMs: 60_000 });
  await branch.claim();
  return branch;
}

/** Commits the decision of a transaction with one other participant, as its client would. */
async function decide(branch: Branch, id: string, decider: string, other: string): Promise<void> {
  assert.equal(await branch.commit!([branchId(branchId(id, other), decider)]), "committed");
}

for (const [decider, other] of [
  ["orders", "stock"],
  ["stock", "orders"],
] as const) {
  const follow = async (tx: string) => {
    const branch = await { orders, stock }[other].begin(tx, limits);
    await branch.prepare();
    return branch;
  };

  test(`a branch that is lost after ${decider} has committed is listed until it is acknowledged`, async (t) => {
    const ledgers = await recover(t);
    const id = newId(60_000, ledgers[decider]);
    const tx = branchId(id, decider);
    const deciding = await claimed(id, decider);
    const branch = await follow(tx);
    await assert.rejects(operator.acknowledge(tx), /needs no attention/);
    await branch.settle("aborted");
    await decide(deciding, id, decider, other);
    assert.deepEqual(await listed(), [`${tx} committed ${other} contrary`]);
    await operator.acknowledge(tx);
    assert.deepEqual(await listed(), []);
    assert.equal((await operator.show(tx)).state, "committed");
  });

  test(`a commit that ${decider} has lost is listed until it is acknowledged`, async (t) => {
    const ledgers = await recover(t);
    const tx = branchId(newId(-1, ledgers[decider]), decider);
    // Fake a committed branch by writing only its marker row. A really prepared branch would be rolled back by
    // recovery.
    const branch = await { orders, stock }[other].begin(newId(), limits);
    await branch.write(
      `INSERT INTO ${{ orders, stock }[other].schema}.branches (branch, state) VALUES ('${tx}.${other}', 'follows')`,
    );
    await branch.commit();
    assert.deepEqual(await listed(), [`${tx} aborted ${other} contrary`]);
    await operator.acknowledge(tx);
    assert.deepEqual(await listed(), []);
  });

  test(`a branch that follows ${decider} is not listed as lost before or after its commit`, async (t) => {
    const ledgers = await recover(t);
    const id = newId(60_000, ledgers[decider]);
    const deciding = await claimed(id, decider);
    const branch = await follow(branchId(id, decider));
    await decide(deciding, id, decider, other);
    assert.doesNotMatch((await listed()).join(), /contrary/);
    branch.abandon();
    await untilNothingIsInDoubt();
  });
}

test("commits that a read-only server lacks are not listed as lost", async (t) => {
  const ledgers = await recover(t);
  const id = newId(60_000, ledgers.orders);
  await decide(await claimed(id, "orders"), id, "orders", "stock");
  t.after(() => admin.query("SET GLOBAL read_only = 0"));
  await admin.query("SET GLOBAL read_only = 1");
  const { transactions, problems } = await operator.list();
  assert.deepEqual(transactions, []);
  assert.match(problems["stock"] ?? "", /read-only and lacks commits/);
  await operator.acknowledge(branchId(id, "orders"));
});

test(
  "a commit that MariaDB answers with OK and loses is listed until a restart restores it",
  onlyMariaDb,
  async (t) => {
    const ledgers = await recover(t);
    const id = newId(60_000, ledgers.orders);
    const tx = branchId(id, "orders");
    const deciding = await claimed(id, "orders");
    const branch = await prepared(tx);
    // Reset the session. That makes MariaDB lose the branch, just as it does when a commit arrives while the session is
    // closing.
    await new Promise((resolve) => Object(branch.link.real).reset(resolve));
    await decide(deciding, id, "orders", "stock");
    await until("the loss is listed", async () => {
      return (await listed()).join() === `${tx} committed stock contrary`;
    });
    branch.abandon();
    await admin.end();
    await server.stop();
    await server.start();
    await connectAdmin();
    await until("recovery has committed", async () => (await countItems()) === 1);
    await untilNothingIsInDoubt();
  },
);
