/** The list-append workload on key spaces, for the isolation judge. */

import { randomInt } from "node:crypto";

import type { MicroOperation, Transaction } from "@quorate/lab/judge";
import type { Transactions } from "@quorate/transactions/client";

/** Transactions in one call of {@link append}. */
export const ROUND = 25;

/** In microseconds. */
function now(): number {
  return Math.round(performance.now() * 1000);
}

/** Appends to lists in different key spaces and reads them, each client one transaction after the other. */
export async function append(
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
