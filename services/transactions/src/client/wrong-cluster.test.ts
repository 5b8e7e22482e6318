import assert from "node:assert/strict";
import { after, before, test, type TestContext } from "node:test";

import { JsonClient } from "@quorate/calls/node";
import { branchId } from "@quorate/commit/ledger";
import { until } from "@quorate/testkit/wait";

import { Account, type Manager, startManager } from "../services.fixture.ts";
import { Transactions } from "./index.ts";

/** Two clusters with the same participants. */
let own: Manager;
let other: Manager;
const [alice, bob] = [new Account(0), new Account(0)];

before(async () => {
  [own, other] = await Promise.all([startManager(), startManager()]);
  for (const [name, account] of Object.entries({ alice, bob })) {
    await account.start();
    for (const { register } of [own, other]) {
      assert.equal(await register({ name, type: "http", url: account.url }, ""), "");
    }
  }
});

after(() => Promise.all([own, other, alice, bob].map((each) => each.stop())));

function connect(t: TestContext, ...managers: readonly Manager[]): Transactions {
  const transactions = new Transactions({ endpoints: managers.map(({ endpoint }) => endpoint), retry: true });
  t.after(() => transactions.close());
  alice.balance = 0;
  bob.balance = 0;
  return transactions;
}

function transfer(transactions: Transactions) {
  return transactions.commit(async (tx) => {
    await tx.http("alice").add(-1);
    await tx.http("bob").add(1);
  });
}

async function balances(): Promise<readonly number[]> {
  await until("nothing is in doubt", () => alice.prepared.size + bob.prepared.size === 0);
  return [alice.balance, bob.balance];
}

/** Loses the answer to the next commit. From then on, requests go to `replacement`, if there is one. */
function loseAnswer(t: TestContext, replacement?: Manager): void {
  const network = new JsonClient(undefined);
  const send = network.send.bind(network);
  t.after(() => network.close());
  let isLost = false;
  const faulty: JsonClient["send"] = async (endpoint, path, ...rest) => {
    const answer = await send(isLost ? (replacement?.endpoint ?? endpoint) : endpoint, path, ...rest);
    if (isLost || !path.includes("commit")) return answer;
    isLost = true;
    throw new Error("the answer is lost");
  };
  t.mock.method(JsonClient.prototype, "send", faulty);
}

test("a cluster reports no outcome for a transaction of another cluster", async (t) => {
  const { tx } = await transfer(connect(t, own));
  const wrong = connect(t, other);
  await assert.rejects(wrong.outcome(tx), /belong to another cluster/);
  await assert.rejects(wrong.outcome(branchId(tx, "alice")), /belong to another cluster/);
  await assert.rejects(wrong.outcome("invoice 7"), /"invoice 7" is not the name of a transaction/);
  assert.equal(await connect(t, other, own).outcome(tx), "committed");
});

test("a request without the name of a ledger gets no outcome from another cluster either", async (t) => {
  const network = new JsonClient(undefined);
  t.after(() => network.close());
  const tx = own.newTx();
  for (const [path, body] of Object.entries({ commit: { tx, participants: [] }, abort: { tx } })) {
    const { text } = await network.send(other.endpoint, `/transactions/${path}`, body, 60_000);
    assert.match(text, /"outcome":"unknown".*not a transaction of this cluster/);
  }
});

test("after a lost answer, a node of another cluster does not cause a second commit", async (t) => {
  const transactions = connect(t, own, other);
  loseAnswer(t);
  const { tx } = await transfer(transactions);
  assert.equal(own.ledger.state(tx), "committed");
  assert.deepEqual(await balances(), [-1, 1]);
});

test("the outcome is unknown if the address leads to another cluster after a lost answer", async (t) => {
  const transactions = connect(t, own);
  loseAnswer(t, other);
  await assert.rejects(transfer(transactions), { name: "OutcomeUnknown", outcome: "unknown" });
  assert.deepEqual(await balances(), [-1, 1]);
});

test("a client continues with a new cluster that has replaced all its nodes", async (t) => {
  const transactions = connect(t, own);
  await transfer(transactions);
  const network = new JsonClient(undefined);
  const send = network.send.bind(network);
  t.after(() => network.close());
  const moved: JsonClient["send"] = (_, ...rest) => send(other.endpoint, ...rest);
  t.mock.method(JsonClient.prototype, "send", moved);
  const { tx } = await transfer(transactions);
  assert.equal(other.ledger.state(tx), "committed");
  assert.deepEqual(await balances(), [-2, 2]);
});
