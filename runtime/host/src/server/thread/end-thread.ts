/**
 * Terminates a worker thread at a safe point. With `lmdb` 3.5.9, a call that begins while its thread is being
 * terminated aborts the whole process. So the thread is first paused between two tasks.
 */

import { setTimeout as sleep } from "node:timers/promises";
import type { Worker } from "node:worker_threads";

/** A thread that does not pause within this time is in a long computation, and is terminated anyway. */
const PAUSE_MS = 1000;

/**
 * @param pause - Pauses the thread while the 32-bit number in `gate` is 1. It settles when the thread is paused or has
 *   ended.
 */
export async function endThread(worker: Worker, pause: (gate: SharedArrayBuffer) => Promise<unknown>): Promise<void> {
  const gate = new SharedArrayBuffer(4);
  new Int32Array(gate).fill(1);
  await Promise.race([pause(gate).catch(() => {}), sleep(PAUSE_MS, undefined, { ref: false })]);
  await worker.terminate();
}
