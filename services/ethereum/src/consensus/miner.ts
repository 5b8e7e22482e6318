/** Searches for proof-of-work nonces in a worker thread, so that the node stays responsive. */

import { builtFile } from "@quorate/net/built-file";
import { Worker } from "node:worker_threads";

import type { MiningReport, MiningTask } from "./mining-worker.ts";

/**
 * Mining waits until the clock has reached the parent block's timestamp, but at most this long. The cap limits the
 * delay that a peer with a fast clock can cause.
 */
const LONGEST_WAIT_MS = 1000;

export class Miner {
  /** The total number of nonces tried so far. */
  attempts = 0;
  private sinceMs = 0;
  private readonly onFound: (header: string, nonce: number) => void;
  private worker: Worker | undefined;
  private task: MiningTask | undefined;
  private waiting: NodeJS.Timeout | undefined;

  constructor(onFound: (header: string, nonce: number) => void) {
    this.onFound = onFound;
  }

  /** The average number of hashes per second since the first search. It is 0 on a node that does not mine. */
  get rate(): number {
    const seconds = (performance.now() - this.sinceMs) / 1000;
    return this.worker === undefined ? 0 : Math.round(this.attempts / seconds);
  }

  /**
   * Starts searching for a nonce for `header`, in place of any earlier search.
   *
   * The search first waits for the clock to reach the parent's timestamp. Each block's timestamp must be at least a
   * second after its parent's, but a new chain finds several blocks a second. Without the wait, timestamps would run
   * into the future, and nodes ignore blocks that are too far ahead of their clock.
   * @param aheadMs - How far the parent's timestamp is ahead of the clock.
   */
  search(header: string, target: bigint, aheadMs: number): void {
    this.task = { header, target: target.toString(16).padStart(64, "0") };
    if (aheadMs <= 0) this.sendTask();
    else this.waiting ??= setTimeout(() => this.sendTask(), Math.min(aheadMs, LONGEST_WAIT_MS));
  }

  async close(): Promise<void> {
    clearTimeout(this.waiting);
    await this.worker?.terminate();
  }

  private sendTask(): void {
    clearTimeout(this.waiting);
    this.waiting = undefined;
    this.worker ??= this.start();
    // oxlint-disable-next-line unicorn/require-post-message-target-origin -- a thread, not a window
    this.worker.postMessage(this.task);
  }

  private start(): Worker {
    this.sinceMs = performance.now();
    const worker = new Worker(builtFile("mining-worker.js"));
    // The type annotation is safe because only our own worker sends these messages.
    worker.on("message", ({ attempts, found }: MiningReport) => {
      this.attempts += attempts;
      if (found !== undefined) this.onFound(found.header, found.nonce);
    });
    return worker;
  }
}
