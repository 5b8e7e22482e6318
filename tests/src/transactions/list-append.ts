/** The list-append workload on key spaces, for the isolation judge. */

import assert from "node:assert/strict";
import { randomInt } from "node:crypto";
import { setTimeout as pause } from "node:timers/promises";

import { judgeIsolation, type MicroOperation, type Transaction } from "@quorate/lab/judge";
import { Transactions } from "@quorate/transactions/client";

import type { Cluster, NodeName } from "@quorate/testkit/cluster";

const CLIENTS = 4;
/** Transactions of a client between two kills. */
const ROUND = 25;

/**
 * Runs the workload at `cluster` while nodes are killed and restarted, and asserts that the history is strictly serializable.
 * @param victimOf - The node of each kill, counted from 0.
 */
export async function appendDuringKills(
  cluster: Cluster,
  spaces: readonly string[],
  kills: number,
  victimOf: (kill: number) => Promise<readonly [Cluster, NodeName]>,
): Promise<void> {
  const transactions = new Transactions({
    endpoints: cluster.names.map((name) => cluster.http(name)),
  });
  const history: Transaction[] = [];
  for (let kill = 0; kill < kills; kill++) {
    const clients = Array.from({ length: CLIENTS }, (_, client) => {
      return append(transactions, spaces, client, history);
    });
    await pause(randomInt(300));
    const [owner, victim] = await victimOf(kill);
    await owner.process(victim).killed();
    await owner.start(victim);
    await Promise.all(clients);
  }
  await transactions.close();
  const { verdict, anomalies } = judgeIsolation(history);
  assert.deepEqual([verdict, anomalies], ["strict-serializable", []]);
  assert.ok(history.length > (CLIENTS * ROUND * kills) / 2, `${history.length} committed`);
}

/** In microseconds. */
function now(): number {
  return Math.round(performance.now() * 1000);
}

/** Appends to lists in different key spaces and reads them, each client one transaction after the other. */
async function append(
  transactions: Transactions,
  spaces: readonly string[],
  client: number,
  history: Transaction[],
): Promise<void> {
  for (let i = 0; i < ROUND; i++) {
    const call = now();
    const element = `${client}.${history.length}.${i}`;
    const lists = spaces.filter(() => randomInt(3) > 0).map((space) => `${space}/${randomInt(3)}`);
    const writes = new Set(lists.filter(() => randomInt(2) > 0));
    let value: MicroOperation[] = [];
    try {
      const { outcome } = await transactions.run(async (tx) => {
        value = [];
        for (const list of lists) {
          const [space = "", key = ""] = list.split("/");
          const keys = tx.keyspace(space);
          const elements = JSON.parse(String((await keys.get(key)) ?? "[]")) as string[];
          value.push(["r", list, elements]);
          if (!writes.has(list)) continue;
          await keys.put(key, JSON.stringify([...elements, element]));
          value.push(["append", list, element]);
        }
      });
      const ret = now();
      if (outcome === "committed") history.push({ type: "txn", value, call, ret });
      else history.push({ type: "txn", value, call });
    } catch {
      // Nothing was committed.
    }
  }
}
