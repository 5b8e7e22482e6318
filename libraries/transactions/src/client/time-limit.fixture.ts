/**
 * One call of `run` with silent participants, in simulated time. It runs in a thread of its own, since other
 * test files share the timers of the main thread.
 */

import { once } from "node:events";
import { mock } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { isMainThread, parentPort, Worker, workerData } from "node:worker_threads";

import { pause, type QuorateError } from "@quorate/calls";

import { Directory } from "../participants/directory.ts";
import { Participants } from "../participants/participants.ts";
import { collecting } from "../services.fixture.ts";
import { type DistributedTransaction, Transactions } from "./index.ts";

export const TIMEOUT_MS = 10_000;
const STEP_MS = 50;

/** Times are counted from the start of `run`. Requests without a time are never answered. */
export interface Scenario {
  /** When the deciding database answers a query for the outcome with "committed". */
  readonly outcomeMs?: number;
  /** When the branches confirm their commit. */
  readonly settledMs?: number;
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
  const { outcomeMs = Infinity, settledMs = Infinity } = scenario;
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
  const database = { begin: () => Promise.resolve(branch), decide, inDoubt: () => Promise.resolve([]) };
  mock.method(Participants.prototype, "get", () => Promise.resolve({ ...database, type: "http" }));
  mock.method(Directory.prototype, "known", () => ({ ledger: "memory000" }));
  mock.method(Directory.prototype, "connect", () => new Participants(new Map(), 1));

  const participants = { a: "postgres://db/shop" };
  const transactions = new Transactions({ participants, logger: collecting([]), retry: true });
  const work = (tx: DistributedTransaction) => Promise.all(["b", "c"].map((name) => tx.http(name).add("")));
  const running = transactions.commit(work, { timeoutMs: TIMEOUT_MS }).then(
    ({ pending }) => ({ outcome: "committed", pending }),
    ({ outcome }: QuorateError) => ({ outcome, pending: [] }),
  );
  const ended = running.then(() => true);
  while (!(await Promise.race([ended, turn(false)]))) mock.timers.tick(STEP_MS);
  return { ...(await running), lateMs: Date.now() - TIMEOUT_MS };
}

// The cast is safe because `simulate` passes a scenario as `workerData`.
if (!isMainThread) parentPort!.postMessage(await run(workerData as Scenario), []);
