/**
 * Sends the writes that a client's locks make in one turn of the event loop as one transaction. A request costs the
 * client and the servers far more than an operation in it does. No write waits for a later turn, or for the answer to
 * an earlier batch.
 */

import { setImmediate } from "node:timers";

import { attemptMs, QuorateError } from "@quorate/calls";

import type { OnFailure } from "../backend.ts";
import type { Endpoints } from "./endpoints.ts";
import { type Operation, type Result, TXN } from "./txn.ts";

export interface Write {
  readonly operations: readonly Operation[];
  /**
   * The queue that the write joins, if it does. Two writes that join the same queue never share a transaction, because
   * its revision becomes their token.
   */
  readonly joins?: string;
  readonly onFailure?: OnFailure;
}

export interface Written {
  readonly revision: number;
  /** The results of the write's own operations. */
  readonly results: readonly Result[];
}

interface Pending extends Write {
  readonly resolve: (written: Written) => void;
  readonly reject: (error: unknown) => void;
}

/** Servers accept 128 operations by default, and a nested transaction needs room too. */
const MAX_OPERATIONS = 120;

export class Batches {
  private readonly endpoints: Endpoints;
  private pending: Pending[] = [];
  /** The number of batches in a row that have failed. */
  private failures = 0;

  constructor(endpoints: Endpoints) {
    this.endpoints = endpoints;
  }

  /**
   * Sends a write. It is never executed twice, and gets only a share of the client's timeout, so that its caller can
   * try again.
   * @throws QuorateError if the write is refused, or has no answer in time.
   */
  write(write: Write): Promise<Written> {
    return new Promise((resolve, reject) => {
      if (this.pending.push({ ...write, resolve, reject }) === 1) setImmediate(() => this.flush());
    });
  }

  private flush(): void {
    const { pending } = this;
    this.pending = [];
    const batches: Pending[][] = [];
    const sizes: number[] = [];
    /** For each queue, the index of the batch after the last one with a write that joins that queue. */
    const nextFor = new Map<string | undefined, number>();
    for (const write of pending) {
      let index = nextFor.get(write.joins) ?? 0;
      while ((sizes[index] ?? 0) + write.operations.length > MAX_OPERATIONS) index++;
      sizes[index] = (sizes[index] ?? 0) + write.operations.length;
      (batches[index] ??= []).push(write);
      if (write.joins !== undefined) nextFor.set(write.joins, index + 1);
    }
    for (const batch of batches) void this.send(batch);
  }

  private async send(batch: readonly Pending[]): Promise<void> {
    const timeoutMs = attemptMs(this.endpoints.timeoutMs, Infinity, true, this.failures + 1);
    const onFailure = (error: unknown): void => {
      for (const write of batch) write.onFailure?.(error);
    };
    try {
      const success = batch.flatMap(({ operations }) => operations);
      const { revision, results } = await this.endpoints.call(TXN, { success }, { timeoutMs, onFailure });
      this.failures = 0;
      let end = 0;
      for (const { operations, resolve } of batch) {
        resolve({ revision, results: results.slice(end, (end += operations.length)) });
      }
    } catch (error) {
      this.failures++;
      // One write can make a server refuse the whole transaction, for example if the user has no right to its lock. The
      // others must not suffer from that, so each is sent again by itself, unless the transaction may have happened.
      const wasRefused = error instanceof QuorateError && error.code === "refused" && error.outcome === "never";
      if (wasRefused && batch.length > 1) for (const write of batch) void this.send([write]);
      else for (const { reject } of batch) reject(error);
    }
  }
}
