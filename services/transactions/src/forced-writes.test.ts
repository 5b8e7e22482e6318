/**
 * Checks the coordinator's column of the cost table in docs/internals/protocols/commit.md, by counting syncs of a
 * node's write-ahead log.
 */

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { until } from "@quorate/testkit/wait";

import { failPolls, startAccounts, transfer } from "./accounts.fixture.ts";
import { LedgerClient } from "./client/ledger-client.ts";

/**
 * Starts two test accounts, and makes recovery's polls of them fail. Otherwise recovery would add log writes to those
 * that the test counts.
 */
async function start(t: TestContext) {
  const accounts = await startAccounts(t);
  const { manager, alice, bob } = accounts;
  for (const account of [alice, bob]) failPolls(account);
  const log = manager.metrics.log!;
  /**
   * Counts the syncs that write log records during `work`. An idle log also syncs by itself now and then, but that is
   * not counted because no request waits for it.
   */
  const forcedBy = async (work: () => Promise<unknown>): Promise<number> => {
    const before = log.batches;
    await work();
    return log.batches - before;
  };
  return { ...accounts, forcedBy };
}

test("a commit takes one forced write", async (t) => {
  const { transactions, forcedBy } = await start(t);
  for (let count = 0; count < 5; count++) {
    assert.equal(await forcedBy(() => transfer(transactions)), 1);
  }
});

test("an abort by the application or by a vote takes no write", async (t) => {
  const { bob, transactions, forcedBy } = await start(t);
  const forced = await forcedBy(async () => {
    const failing = transactions.run(async (tx) => {
      await tx.http("alice").add(-10);
      throw new RangeError("too much");
    });
    await assert.rejects(failing, RangeError);
    bob.refusal = "the account is closed";
    await assert.rejects(transfer(transactions), /the account is closed/);
    // If the aborts had left a write pending in the background, it would happen before this commit's write and be
    // counted.
    bob.refusal = "";
    await transfer(transactions);
  });
  assert.equal(forced, 1);
});

test("the transactions of one request share a forced write", async (t) => {
  const { manager, forcedBy } = await start(t);
  const client = new LedgerClient([manager.endpoint], undefined);
  t.after(() => client.close());
  const requests = Array.from({ length: 100 }, () => {
    return { tx: manager.newTx(), key: "", participants: ["alice", "bob"], keyspaces: {} };
  });
  const forced = await forcedBy(async () => {
    // Check the ledger instead of the response, because the client waits only briefly for the response.
    await client.commitAll(requests, Infinity);
    await until("all have committed", () => manager.ledger.unfinished.size === requests.length);
  });
  assert.equal(forced, 1);
});
