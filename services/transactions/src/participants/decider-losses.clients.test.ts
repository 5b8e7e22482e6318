/** Tests lost branches in transactions that a database decides, with PostgreSQL and MariaDB each in both roles. */

import assert from "node:assert/strict";
import { after, before, test } from "node:test";

import { branchId } from "@quorate/commit/ledger";
import { PostgresServer } from "@quorate/testkit/peers/postgres";
import { until } from "@quorate/testkit/wait";

import {
  admin,
  connectAdmin,
  countItems,
  limits,
  manager,
  onlyMariaDb,
  participant as stock,
  prepared,
  server,
  untilNothingIsInDoubt,
} from "./mariadb.fixture.ts";
import { PostgresParticipant } from "./postgres.ts";

const postgres = new PostgresServer();
const { url, password } = postgres;
const orders = new PostgresParticipant({ name: "orders", url, password, connections: 2 });

before(() => postgres.start());

after(async () => {
  await orders.close();
  await postgres.remove();
});

async function registerOrders(): Promise<void> {
  assert.equal(await manager.register({ name: "orders", type: "postgres", url }, password), "");
}

async function listed(): Promise<readonly string[]> {
  const { transactions, problems } = await manager.server.list();
  assert.deepEqual(problems, {});
  return transactions.flatMap(({ tx, state, branches }) => {
    return branches.map((branch) => `${tx} ${state} ${branch.participant} ${branch.state}`);
  });
}

/** Commits the decision of a transaction with one other participant, as its client would. */
async function decide(id: string, decider: "orders" | "stock", other: string): Promise<void> {
  const branch = await { orders, stock }[decider].begin(id, limits);
  assert.equal(await branch.commit([branchId(branchId(id, other), decider)]), "committed");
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

  test(`a branch that is lost after ${decider} has committed is listed until it is acknowledged`, async () => {
    await registerOrders();
    const id = manager.newTx();
    const tx = branchId(id, decider);
    // Without a claim, recovery could take the prepared branch for a dead client's, and refuse the transaction.
    const deciding = await { orders, stock }[decider].begin(id, limits);
    await deciding.claim();
    const branch = await follow(tx);
    assert.match(await manager.server.acknowledge(tx), /needs no attention/);
    await branch.settle("aborted");
    assert.equal(await deciding.commit([branchId(branchId(id, other), decider)]), "committed");
    assert.deepEqual(await listed(), [`${tx} committed ${other} contrary`]);
    assert.equal(await manager.server.acknowledge(tx), "");
    assert.deepEqual(await listed(), []);
    assert.equal((await manager.server.show(tx))?.state, "committed");
  });

  test(`a commit that ${decider} has lost is listed until it is acknowledged`, async () => {
    await registerOrders();
    const tx = branchId(manager.newTx(-1), decider);
    // Fake a committed branch by writing only its marker row. A really prepared branch would be rolled back by
    // recovery.
    const branch = await { orders, stock }[other].begin(manager.newTx(), limits);
    await branch.write(
      `INSERT INTO ${{ orders, stock }[other].schema}.branches (branch, state) VALUES ('${tx}.${other}', 'follows')`,
    );
    await branch.commit();
    assert.deepEqual(await listed(), [`${tx} aborted ${other} contrary`]);
    assert.equal(await manager.server.acknowledge(tx), "");
    assert.deepEqual(await listed(), []);
  });

  test(`a branch that follows ${decider} is not listed as lost before or after its commit`, async () => {
    await registerOrders();
    const id = manager.newTx();
    const branch = await follow(branchId(id, decider));
    await decide(id, decider, other);
    assert.doesNotMatch((await listed()).join(), /contrary/);
    branch.abandon();
    await untilNothingIsInDoubt();
  });
}

test("commits that a read-only server lacks are not listed as lost", async (t) => {
  await registerOrders();
  const id = manager.newTx();
  await decide(id, "orders", "stock");
  t.after(() => admin.query("SET GLOBAL read_only = 0"));
  await admin.query("SET GLOBAL read_only = 1");
  const { transactions, problems } = await manager.server.list();
  assert.deepEqual(transactions, []);
  assert.match(problems["stock"] ?? "", /read-only and lacks commits/);
  assert.equal(await manager.server.acknowledge(branchId(id, "orders")), "");
});

test(
  "with decidedBy, a commit that MariaDB answers with OK and loses is listed until a restart restores it",
  onlyMariaDb,
  async () => {
    await registerOrders();
    const id = manager.newTx();
    const tx = branchId(id, "orders");
    const branch = await prepared(tx);
    // Reset the session. That makes MariaDB lose the branch, just as it does when a commit arrives while the session is
    // closing.
    await new Promise((resolve) => Object(branch.link.real).reset(resolve));
    await decide(id, "orders", "stock");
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
