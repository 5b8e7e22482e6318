/**
 * Group commit: while a request to the ledger is in progress, this client collects further commits and sends them
 * together in the next request. They share one consensus round and its forced writes, which cost the nodes much more
 * than a transaction does. For the same reason, a request waits briefly for transactions that are still being prepared.
 *
 * Key spaces prepare during the request, which would delay the other transactions in it. So transactions with key
 * spaces are batched separately: those from one turn of the event loop share a request, which does not wait for earlier
 * requests.
 */

import { setImmediate as turn } from "node:timers/promises";

import type { DecidedAnswer } from "@quorate/commit/ledger";

import { type CommitRequest, hasKeys, type LedgerClient } from "./ledger-client.ts";

type Commits = Pick<LedgerClient, "commit" | "commitAll">;

interface Waiting {
  readonly request: CommitRequest;
  readonly deadlineMs: number;
  readonly resolve: (answer: DecidedAnswer | Promise<DecidedAnswer>) => void;
}

/** Maximum number of transactions in one request. */
const MAX_TRANSACTIONS = 100;
/**
 * A transaction with more bytes of JSON than this is not batched, so that a batch stays within the nodes' limit for a
 * request.
 */
const SHARED_BYTES = 8 << 10;
/** How long a batch of commits waits, at most, for other transactions that are still being prepared. */
const GATHER_MS = 5;

export class SharedRequests {
  private readonly ledger: Commits;
  private readonly waiting: Waiting[] = [];
  /**
   * The commits that were requested in this turn of the event loop and involve key spaces. They are batched separately.
   */
  private readonly withKeys: Waiting[] = [];
  private isSending = false;
  /** Number of transactions that are being prepared. */
  private preparing = 0;
  private onPrepared: (() => void) | undefined;

  constructor(ledger: Commits) {
    this.ledger = ledger;
  }

  /** Runs a transaction's prepare phase and counts it meanwhile, so that the next batch can wait for its commit. */
  async prepare(work: () => Promise<void>): Promise<void> {
    this.preparing++;
    try {
      await work();
    } finally {
      if (--this.preparing === 0) this.onPrepared?.();
    }
  }

  /** Works like {@link LedgerClient.commit}, but may send the commit in a batch with others. */
  commit(request: CommitRequest, deadlineMs: number): Promise<DecidedAnswer> {
    const isWithKeys = hasKeys(request.keyspaces);
    if (isWithKeys && !isSmall(request)) return this.ledger.commit(request, deadlineMs);
    return new Promise((resolve) => {
      const waiting = { request, deadlineMs, resolve };
      if (isWithKeys) {
        if (this.withKeys.length === 0) setImmediate(() => this.sendWithKeys());
        this.withKeys.push(waiting);
      } else {
        this.waiting.push(waiting);
        if (!this.isSending) void this.send();
      }
    });
  }

  private async send(): Promise<void> {
    this.isSending = true;
    while (this.waiting.length > 0) {
      if (this.preparing > 0) await this.gather();
      await this.commitAll(this.waiting.splice(0, MAX_TRANSACTIONS));
    }
    this.isSending = false;
  }

  private sendWithKeys(): void {
    if (this.withKeys.length === 1) {
      // Send a single transaction without batching, because such a request has a longer timeout.
      const { request, deadlineMs, resolve } = this.withKeys.pop()!;
      resolve(this.ledger.commit(request, deadlineMs));
    }
    while (this.withKeys.length > 0) void this.commitAll(this.withKeys.splice(0, MAX_TRANSACTIONS));
  }

  private async commitAll(batch: readonly Waiting[]): Promise<void> {
    const latestMs = Math.max(...batch.map(({ deadlineMs }) => deadlineMs));
    const requests = batch.map(({ request }) => request);
    const answers = await this.ledger.commitAll(requests, latestMs);
    for (const [index, { request, deadlineMs, resolve }] of batch.entries()) {
      // Without an answer, each transaction is sent again on its own, if necessary to other nodes.
      resolve(answers[index] ?? this.ledger.commit(request, deadlineMs));
    }
  }

  private async gather(): Promise<void> {
    await new Promise<void>((resolve) => {
      const timer = setTimeout(resolve, GATHER_MS);
      this.onPrepared = () => {
        clearTimeout(timer);
        resolve();
      };
    });
    this.onPrepared = undefined;
    // Wait one turn of the event loop, so that the transaction that has just been prepared can add its commit to the
    // batch.
    await turn();
  }
}

/**
 * Whether a request is small enough to be batched. The JSON size is an estimate, which allows six bytes for each
 * character of a key.
 */
function isSmall({ keyspaces }: CommitRequest): boolean {
  let bytes = 0;
  for (const { reads, writes } of Object.values(keyspaces)) {
    for (const { key } of reads) bytes += 64 + 6 * key.length;
    for (const { key, value = "" } of writes) bytes += 64 + 6 * key.length + value.length;
  }
  return bytes <= SHARED_BYTES;
}
