/** Tests that locks are released after a connection to MariaDB was lost. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { until } from "@quorate/testkit/wait";

import { newTx } from "../observer.fixture.ts";
import { Account } from "../services.fixture.ts";
import { addressOf, PooledClient, type Stock } from "../enlist/pools.fixture.ts";
import { alice, behindProxy, participant, prepared, server } from "./mariadb.fixture.ts";
import { shutDown } from "./participant.ts";
import { isTemporary } from "./temporary.ts";

test("the server releases the locks of a removal of marker rows if its connection hangs", async (t) => {
  const tx = newTx();
  await (await prepared(tx)).settle("committed");
  const { single, hangAt } = await behindProxy(t, 1000);
  t.after(() => shutDown(single));
  hangAt("DELETE");
  await assert.rejects(single.forget([tx], 86_400_000), isTemporary);
  await participant.forget([tx], 86_400_000);
  assert.equal((await participant.committed([tx])).size, 0);
});

test("a branch that the client cannot roll back ends before the deadline", async (t) => {
  const bob = new Account(0);
  await bob.start();
  const participants = { alice: alice.url, bob: bob.url };
  const transactions = new PooledClient<Stock>({ stock: addressOf(server) }, { participants });
  t.after(() => transactions.close().then(() => bob.stop()));
  bob.refusal = "the account is closed";
  alice.fault = "unreachable";
  const run = transactions.run(
    async (tx) => {
      await tx.stock.query("INSERT INTO items VALUES ('lamp', 1)");
      await tx.http("alice").add(-1);
      await tx.http("bob").add(1);
    },
    { timeoutMs: 3_600_000 },
  );
  await assert.rejects(run, /the account is closed/);
  await until("recovery has ended the branch", () => alice.prepared.size === 0);
  assert.equal(alice.balance, 100);
});
