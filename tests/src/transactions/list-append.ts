/**
 * A workload whose transactions append to lists in several key spaces and read them. Its history is checked for
 * isolation anomalies.
 */

import assert from "node:assert/strict";
import { randomInt } from "node:crypto";
import { setTimeout as pause } from "node:timers/promises";

import { judgeIsolation, type MicroOperation, type Transaction } from "@quorate/lab/judge";
import { OutcomeUnknown, Transactions } from "@quorate/transactions/client";

import type { Cluster, NodeName } from "@quorate/testkit/cluster";

const CLIENTS = 4;
/** Number of transactions that each client runs between two kills. */
const ROUND = 25;

/**
 * Runs the list-append workload on `cluster` while nodes are killed and restarted, and asserts that the history is
 * strictly serializable.
 * @param victimOf - Chooses which node to kill next. Its argument is the number of kills so far.
 */
export async function appendDuringKills(
  cluster: Cluster,
  spaces: readonly string[],
  kills: number,
  victimOf: (kill: number) => Promise<readonly [Cluster, NodeName]>,
): Promise<void> {
  const transactions = new Transactions({ endpoints: cluster.names.map((name) => cluster.http(name)), retry: true });
  const lists = new ListAppend(transactions, spaces);
  for (let kill = 0; kill < kills; kill++) {
    const clients = Array.from({ length: CLIENTS }, async () => {
      for (let i = 0; i < ROUND; i++) await lists.run();
    });
    await pause(randomInt(300));
    const [owner, victim] = await victimOf(kill);
    await owner.process(victim).killed();
    await owner.start(victim);
    await Promise.all(clients);
  }
  await transactions.close();
  lists.judge();
  const { history } = lists;
  assert.ok(history.length > (CLIENTS * ROUND * kills) / 2, `${history.length} committed`);
}

/** The current time in microseconds. */
function now(): number {
  return Math.round(performance.now() * 1000);
}

/** The history of transactions that append to lists in different key spaces and read them. */
export class ListAppend {
  /** The recorded transactions. Those that are known to have committed nothing are left out. */
  readonly history: Transaction[] = [];
  private readonly transactions: Transactions;
  private readonly spaces: readonly string[];
  private readonly prefix: string;
  private elements = 0;

  /** @param prefix - A prefix for the keys of all lists. */
  constructor(transactions: Transactions, spaces: readonly string[], prefix = "") {
    this.transactions = transactions;
    this.spaces = spaces;
    this.prefix = prefix;
  }

  /** Runs one transaction. */
  async run(): Promise<void> {
    const call = now();
    const element = String(this.elements++);
    const chosen = this.spaces.filter(() => randomInt(3) > 0);
    const lists = chosen.map((space) => `${space}/${randomInt(3)}`);
    const writes = new Set(lists.filter(() => randomInt(2) > 0));
    let value: MicroOperation[] = [];
    try {
      await this.transactions.run(async (tx) => {
        value = [];
        for (const list of lists) {
          const [space = "", number = ""] = list.split("/");
          const [keys, key] = [tx.keyspace(space), this.prefix + number];
          const elements = JSON.parse(String((await keys.get(key)) ?? "[]")) as string[];
          value.push(["r", list, elements]);
          if (!writes.has(list)) continue;
          await keys.put(key, JSON.stringify([...elements, element]));
          value.push(["append", list, element]);
        }
      });
      this.history.push({ type: "txn", value, call, ret: now() });
    } catch (error) {
      // After any other error the transaction has committed nothing, so it is left out of the history.
      if (error instanceof OutcomeUnknown) this.history.push({ type: "txn", value, call });
    }
  }

  /** Asserts that the history is strictly serializable. */
  judge(): void {
    const { verdict, anomalies } = judgeIsolation(this.history);
    assert.deepEqual([verdict, anomalies], ["strict-serializable", []]);
  }
}
