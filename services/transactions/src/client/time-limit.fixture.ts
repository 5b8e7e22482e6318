/**
 * One call of `run` with silent nodes and databases, in simulated time. It runs in a thread of its own, since the nodes
 * of other test files share the timers of the main thread.
 */

import { once } from "node:events";
import { mock } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { isMainThread, parentPort, Worker, workerData } from "node:worker_threads";

import { pause, type QuorateError } from "@quorate/calls";
import { JsonClient } from "@quorate/calls/node";

import { Participants } from "../participants/participants.ts";
import { collecting } from "../services.fixture.ts";
import { type TransactionRunOptions, type DistributedTransaction, Transactions } from "./index.ts";

export const TIMEOUT_MS = 10_000;
const STEP_MS = 50;

/** Times are counted from the start of `run`. Requests without a time are never answered. */
export interface Scenario {
  readonly options: TransactionRunOptions;
  /** When the ledger or the deciding database answers a query for the outcome with "committed". */
  readonly outcomeMs?: number;
  /** When the branches confirm their commit. */
  readonly settledMs?: number;
  /** Number of other transactions that request their commits before this one. They have a longer time limit. */
  readonly ahead?: number;
}

export interface Ending {
  readonly outcome: string;
  readonly pending: readonly string[];
  /** How long after its time limit `run` ended. */
  readonly lateMs: number;
}

/** Runs a transaction that is prepared just before its time limit, and gets no answer to its commit. */
export async function simulate(scenario: Scenario): Promise<Ending> {
  const worker = new Worker(new URL(import.meta.url), { workerData: scenario });
  const [ending] = await once(worker, "message");
  await worker.terminate();
  // The cast is safe because the worker thread posts the result of `run` below.
  return ending as Ending;
}

async function run(scenario: Scenario): Promise<Ending> {
  const { options, outcomeMs = Infinity, settledMs = Infinity, ahead = 0 } = scenario;
  mock.timers.enable({ apis: ["setTimeout", "Date"], now: 0 });
  mock.method(performance, "now", () => Date.now());
  const at = (ms: number) => (ms === Infinity ? new Promise(() => {}) : pause(ms - Date.now()));
  const branch = {
    add: () => at(TIMEOUT_MS - 2 * STEP_MS),
    prepare: () => Promise.resolve(),
    commit: () => at(Infinity),
    settle: () => at(settledMs),
    abandon: () => {},
  };
  const decide = () => at(outcomeMs).then(() => "committed");
  // This participant takes its work like a service, so that it needs no ORM, and decides like a database.
  const database = { type: "http", begin: () => Promise.resolve(branch), decide };
  mock.method(Participants.prototype, "get", () => Promise.resolve(database));
  const send = async (_: string, path: string, __: unknown, waitMs: number) => {
    const view = { ledger: "l", isLeader: true, timeMs: 0, participants: [] };
    if (path === "/transactions") return { status: 200, text: JSON.stringify(view) };
    const isAnswered = path.endsWith("abort") && outcomeMs <= Date.now() + waitMs;
    await (isAnswered ? at(outcomeMs) : pause(waitMs));
    if (!isAnswered) throw new Error("no answer");
    return { status: 200, text: '{"outcome":"committed"}' };
  };
  mock.method(JsonClient.prototype, "send", send);

  const transactions = new Transactions({ endpoints: ["node:1"], logger: collecting([]), retry: true });
  const work = (tx: DistributedTransaction) => Promise.all(["a", "b"].map((name) => tx.http(name).add("")));
  for (let count = 0; count < ahead; count++) transactions.run(work, { timeoutMs: 60_000 }).catch(() => {});
  const running = transactions.commit(work, { ...options, timeoutMs: TIMEOUT_MS }).then(
    ({ pending }) => ({ outcome: "committed", pending }),
    ({ outcome }: QuorateError) => ({ outcome, pending: [] }),
  );
  const ended = running.then(() => true);
  while (!(await Promise.race([ended, turn(false)]))) mock.timers.tick(STEP_MS);
  return { ...(await running), lateMs: Date.now() - TIMEOUT_MS };
}

// The cast is safe because `simulate` passes a scenario as `workerData`.
if (!isMainThread) parentPort!.postMessage(await run(workerData as Scenario), []);
