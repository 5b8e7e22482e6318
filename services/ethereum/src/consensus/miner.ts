/** Searches for nonces in a thread, so that the node stays responsive. */

import { Worker } from "node:worker_threads";

import type { MiningReport, MiningTask } from "./mining-worker.ts";

/** A peer with a fast clock delays a search by at most this. */
const LONGEST_WAIT_MS = 1000;

export class Miner {
  /** Attempts since the start. */
  attempts = 0;
  private sinceMs = 0;
  private readonly onFound: (header: string, nonce: number) => void;
  private worker: Worker | undefined;
  private task: MiningTask | undefined;
  private waiting: NodeJS.Timeout | undefined;

  constructor(onFound: (header: string, nonce: number) => void) {
    this.onFound = onFound;
  }

  /** Attempts per second, on average since the first search; 0 for a node that does not mine. */
  get rate(): number {
    const seconds = (performance.now() - this.sinceMs) / 1000;
    return this.worker === undefined ? 0 : Math.round(this.attempts / seconds);
  }

  /**
   * Ends the search for an earlier header.
   *
   * Each block has a later second than its parent, and a new chain finds several blocks a second. Without a wait, its
   * timestamps would get so far ahead of the clock that the nodes ignore each other's blocks.
   * @param aheadMs - How far the timestamp of the parent is ahead of the clock.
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
    const worker = new Worker(new URL("mining-worker.js", import.meta.url));
    // Only the worker sends messages.
    worker.on("message", ({ attempts, found }: MiningReport) => {
      this.attempts += attempts;
      if (found !== undefined) this.onFound(found.header, found.nonce);
    });
    return worker;
  }
}
