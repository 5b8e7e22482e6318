/**
 * The list-append workload for the isolation checker. Each element is a new row, so each missed append is a phantom.
 */

import { randomInt } from "node:crypto";

import type { MicroOperation, Transaction as Recorded } from "@quorate/lab/judge";

import type { TransactionRunOptions, DistributedTransaction } from "../client/index.ts";
import { type PooledClient, query } from "../enlist/pools.fixture.ts";
import { administer } from "./databases.fixture.ts";
import { codeOf } from "./participant.ts";

const CALLERS = 6;
const RUNS = Number(process.env["QUORATE_LIST_RUNS"] ?? 25);
const LISTS = 2;
/**
 * The error codes for a duplicate key. They occur without isolation, when two transactions append at the same position.
 */
const DUPLICATE = new Set(["23505", "ER_DUP_ENTRY"]);

/** Creates empty lists in the databases. */
export async function createLists(): Promise<void> {
  for (const name of ["a", "b", "m"]) {
    const type = name === "m" ? "mariadb" : "postgres";
    await administer(type, name, "DROP TABLE IF EXISTS lists");
    await administer(type, name, "CREATE TABLE lists (list int, place int, element int, PRIMARY KEY (list, place))");
  }
}

/**
 * Runs transactions that read lists in a random order, and append to some. Resolves to the history of their commits.
 */
export async function appendToLists(
  clients: readonly PooledClient[],
  stores: readonly string[],
  options: TransactionRunOptions,
): Promise<readonly Recorded[]> {
  const history: Recorded[] = [];
  let elements = 0;
  const runOne = async (client: PooledClient): Promise<void> => {
    const [call, element, unused] = [now(), elements++, [...stores]];
    const steps = Array.from({ length: 1 + randomInt(stores.length) }, () => {
      return {
        store: unused.splice(randomInt(unused.length), 1)[0]!,
        list: randomInt(LISTS),
        appends: randomInt(3) === 0,
      };
    });
    const result = await client.run(
      async (tx) => {
        const operations: MicroOperation[] = [];
        for (const { store, list, appends } of steps) {
          const seen = await read(tx, store, list);
          operations.push(["r", `${store}/${list}`, seen]);
          if (!appends) continue;
          await append(tx, store, list, seen.length, element);
          operations.push(["append", `${store}/${list}`, element]);
        }
        return operations;
      },
      { ...options, using: steps.map(({ store }) => store) },
    );
    history.push({ type: "txn", value: result!, call, ret: now() });
  };
  const callers = Array.from({ length: CALLERS }, async (_, caller) => {
    for (let run = 0; run < RUNS; run++) {
      await runOne(clients[caller % clients.length]!).catch((error: unknown) => {
        if (options.isolation !== undefined || !DUPLICATE.has(codeOf(error))) throw error;
      });
    }
  });
  await Promise.all(callers);
  return history;
}

async function read(tx: DistributedTransaction, store: string, list: number): Promise<readonly number[]> {
  const rows = await query(tx, store, `SELECT element FROM lists WHERE list = ${list} ORDER BY place`);
  return rows.map((row) => Number(row["element"]));
}

function append(
  tx: DistributedTransaction,
  store: string,
  list: number,
  place: number,
  element: number,
): Promise<unknown> {
  return query(tx, store, `INSERT INTO lists VALUES (${list}, ${place}, ${element})`);
}

/** The current time in microseconds. */
function now(): number {
  return Math.round(performance.now() * 1000);
}
