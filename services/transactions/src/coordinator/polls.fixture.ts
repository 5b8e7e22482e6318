/**
 * Polls of recovery in simulated time. They run in a thread of their own, since the nodes of other test files share the
 * timers of the main thread.
 */

import { once } from "node:events";
import { mock } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { isMainThread, parentPort, Worker, workerData } from "node:worker_threads";

import type { Participants } from "../participants/participants.ts";
import type { Coordinator } from "./coordinator.ts";
import { Recovery } from "./recovery.ts";

const INTERVAL_MS = 1000;

/** For each poll of a participant, whether it succeeds. */
type Script = readonly boolean[];

export interface Polls {
  /** Time from each poll of the script to the next one. */
  readonly gapsMs: readonly number[];
  /** The different times between the polls of another participant, which always answers. */
  readonly otherGapsMs: readonly number[];
  readonly events: readonly string[];
}

/** Runs recovery with an interval of a second. */
export async function simulatePolls(script: Script): Promise<Polls> {
  const worker = new Worker(new URL(import.meta.url), { workerData: script });
  const [polls] = await once(worker, "message");
  await worker.terminate();
  // The thread sends the result of `run` below.
  return polls as Polls;
}

async function run(script: Script): Promise<Polls> {
  mock.timers.enable({ apis: ["setTimeout", "setInterval", "Date"], now: 0 });
  mock.method(performance, "now", () => Date.now());
  const times = { stock: [] as number[], orders: [] as number[] };
  const get = (name: keyof typeof times): Promise<void> => {
    const count = times[name].push(Date.now());
    const fails = name === "stock" && script[count - 1] === false;
    return fails ? Promise.reject(new Error("connection refused")) : Promise.resolve();
  };
  // Polls that find no participant use no other members of these.
  const participants = { names: Object.keys(times), get } as unknown as Participants;
  const coordinator = { isLeader: true, ledger: { name: "l" }, keyspaces: new Map() };
  const events: string[] = [];
  const recovery = new Recovery({
    coordinator: coordinator as unknown as Coordinator,
    participants,
    onEvent: ({ type }) => void events.push(type),
    intervalMs: INTERVAL_MS,
    graceMs: 0,
  });
  while (times.stock.length <= script.length) {
    mock.timers.tick(INTERVAL_MS / 4);
    await turn();
  }
  recovery.close();
  return { gapsMs: gapsOf(times.stock), otherGapsMs: [...new Set(gapsOf(times.orders))], events };
}

function gapsOf(times: readonly number[]): readonly number[] {
  return times.slice(1).map((ms, index) => ms - times[index]!);
}

// `simulatePolls` passes a script.
if (!isMainThread) parentPort!.postMessage(await run(workerData as Script), []);
