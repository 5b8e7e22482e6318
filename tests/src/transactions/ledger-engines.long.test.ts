/**
 * Runs transactions across key spaces on each consensus protocol, while killing the leader of the group that records
 * commit decisions (the ledger).
 */

import assert from "node:assert/strict";
import { randomInt } from "node:crypto";

import { type DistributedTransaction, OutcomeUnknown, Transactions } from "@quorate/transactions/client";

import { type Cluster, NAMES, type NodeName, testOnEngines, withCluster } from "@quorate/testkit/cluster";
import { quorate } from "@quorate/testkit/node-process";
import { until } from "@quorate/testkit/wait";

const SPACES = ["left", "right"] as const;
const ACCOUNTS = 10;
const CLIENTS = 3;
const KILLS = 2;
/** Number of commits to wait for before each kill, and before each restart. */
const ROUND = 15;

interface GroupStatus {
  readonly name: string;
  readonly engine: string;
  readonly leader: NodeName | null;
}

async function groupsOf(cluster: Cluster): Promise<readonly GroupStatus[]> {
  const status = await until("n1 answers", () => cluster.ask(cluster.http("n1")));
  // The cast is safe because the tests of the `status` command check the response's format.
  return (status as { readonly groups: readonly GroupStatus[] }).groups;
}

function ledgerLeader(cluster: Cluster): Promise<NodeName> {
  return until("the ledger has a leader", async () => {
    const groups = await groupsOf(cluster);
    return groups.find(({ name }) => name === "transactions")?.leader ?? undefined;
  });
}

/** Moves 1 from `left` to `right`, and writes a receipt with the name of the transaction to both. */
async function transfer(tx: DistributedTransaction): Promise<void> {
  for (const space of SPACES) {
    const [keys, account] = [tx.keyspace(space), `account/${randomInt(ACCOUNTS)}`];
    const balance = Number((await keys.get(account)) ?? 0);
    await keys.put(account, String(balance + (space === "left" ? -1 : 1)));
    await keys.put(`receipt/${tx.id}`, "");
  }
}

/** Runs transfers while leaders are killed. Resolves to the names of those that have committed. */
async function transferWithKills(cluster: Cluster, transactions: Transactions): Promise<string[]> {
  const reported = { committed: [] as string[], unknown: [] as string[] };
  const state = { isStopping: false };
  const clients = Array.from({ length: CLIENTS }, async () => {
    while (!state.isStopping) {
      try {
        reported.committed.push((await transactions.commit(transfer)).tx);
      } catch (error) {
        // After any other error, the transaction has committed nothing. The audit of the receipts verifies that.
        if (error instanceof OutcomeUnknown) reported.unknown.push(error.tx);
      }
    }
  });
  const progress = (): Promise<unknown> => {
    const goal = reported.committed.length + ROUND;
    return until("transfers commit", () => reported.committed.length >= goal, 60_000);
  };
  try {
    for (let kill = 0; kill < KILLS; kill++) {
      await progress();
      const leader = await ledgerLeader(cluster);
      await cluster.process(leader).killed();
      await progress();
      await cluster.start(leader);
    }
  } finally {
    state.isStopping = true;
    await Promise.all(clients);
  }
  for (const tx of reported.unknown) {
    if ((await transactions.outcome(tx)) === "committed") reported.committed.push(tx);
  }
  return reported.committed;
}

/** Checks that exactly the `committed` transfers have changed each key space. */
async function audit(transactions: Transactions, committed: readonly string[]): Promise<void> {
  const receipts = committed.map((tx) => `receipt/${tx}`).toSorted();
  await transactions.run(async (tx) => {
    const sums: number[] = [];
    for (const keys of SPACES.map((space) => tx.keyspace(space))) {
      assert.deepEqual([...(await keys.list("receipt/")).keys()].toSorted(), receipts);
      const balances = [...(await keys.list("account/")).values()];
      sums.push(balances.reduce((sum, balance) => sum + Number(balance), 0));
    }
    assert.deepEqual(sums, [-committed.length, committed.length]);
  });
}

testOnEngines("transfers are atomic while the leader of the ledger is killed", async (engine, t) => {
  const flags = ["--keyspaces", SPACES.join(), "--consensus", `transactions=${engine}`];
  await withCluster({ services: "transactions", flags }, async (cluster) => {
    const engines = (await groupsOf(cluster)).map((group) => group.engine);
    assert.deepEqual(engines, [engine, engine, engine]);
    const transactions = new Transactions({ endpoints: NAMES.map((name) => cluster.http(name)), retry: true });
    try {
      const committed = await transferWithKills(cluster, transactions);
      await until("nothing is in doubt", async () => {
        const { status, stdout } = await quorate("tx", "list", ...cluster.endpointsFor("tx"));
        if (status !== 0) throw new Error(stdout);
        return true;
      });
      await audit(transactions, committed);
      t.diagnostic(`${committed.length} transfers committed`);
    } finally {
      await transactions.close();
    }
  });
});
