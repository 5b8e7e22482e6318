/** The worker thread that searches for proof-of-work nonces. Each new task replaces the previous one. */

import { randomInt } from "node:crypto";
import { setImmediate as messages } from "node:timers/promises";
import { parentPort } from "node:worker_threads";

import { digestOf, inputOf } from "./work-function.ts";

export interface MiningTask {
  readonly header: string;
  /** The highest hash value that counts as a solution, as 64 hexadecimal digits. */
  readonly target: string;
}

export interface MiningReport {
  /** Attempts since the last report. */
  readonly attempts: number;
  readonly found?: { readonly header: string; readonly nonce: number };
}

/** How many nonces are tried before checking for a new task. This takes about 50 ms. */
const ATTEMPTS = 20_000;
const port = parentPort!;
let current: MiningTask | undefined;

// The type annotation is safe because only `Miner` sends messages to this thread.
port.on("message", (task: MiningTask) => {
  const isIdle = current === undefined;
  current = task;
  if (isIdle) void search();
});

async function search(): Promise<void> {
  while (current !== undefined) {
    const { header, target } = current;
    const input = inputOf(header);
    const limit = Buffer.from(target, "hex");
    // Start at a random nonce, so that different nodes do not try the same ones.
    const first = randomInt(2 ** 47);
    let attempts = 0;
    let nonce: number | undefined;
    while (attempts < ATTEMPTS && nonce === undefined) {
      const candidate = first + attempts++;
      if (digestOf(input, candidate).compare(limit) <= 0) nonce = candidate;
    }
    if (nonce !== undefined) current = undefined;
    const report: MiningReport = { attempts, ...(nonce !== undefined && { found: { header, nonce } }) };
    // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a thread, not a window
    port.postMessage(report);
    await messages();
  }
}
