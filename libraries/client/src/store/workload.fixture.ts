/**
 * Clients that use keys, a lock and a watch while a test causes faults. Their histories go through the lab's checkers.
 */

import assert from "node:assert/strict";
import { setTimeout as pause } from "node:timers/promises";

import { hasCode, QuorateError } from "@quorate/calls";
import { type Call, judge, judgeCalls, lock, type LockOp, Recorder } from "@quorate/lab/judge";
import { until } from "@quorate/testkit/wait";

import type { Lock, Quorate } from "../index.ts";
import type { Server } from "../suites/servers.fixture.ts";

/** What the checkers have found. */
export interface Findings {
  readonly areKeysLinearizable: boolean;
  readonly isLockExclusive: boolean;
  readonly doTokensRise: boolean;
  /** Whether the counter that the holders increase with fenced writes has never given a number twice. */
  readonly areInvoicesUnique: boolean;
  readonly watch: "complete" | "compacted" | "wrong";
}

export const ALL_HOLDS: Findings = {
  areKeysLinearizable: true,
  isLockExclusive: true,
  doTokensRise: true,
  areInvoicesUnique: true,
  watch: "complete",
};

/** Runs the workload around `faults`, which can call `progress` to wait until more work has succeeded. */
export async function underLoad(
  { client }: Server,
  faults: (progress: () => Promise<void>) => Promise<unknown>,
): Promise<Findings> {
  const work = new Workload();
  const q = client();
  const watching = follow(await q.watch("invoice"));
  const callers = [0, 1, 2].flatMap((n) => {
    const own = client();
    return [work.repeat(() => work.useKey(own, `c${n}`)), work.repeat(() => work.useLock(own))];
  });
  const progress = async (): Promise<void> => {
    const wanted = work.invoices.length + 20;
    await until("more invoices are issued", () => work.invoices.length >= wanted, 60_000);
  };
  const script = progress()
    .then(() => faults(progress))
    .then(progress);
  await Promise.all([...callers, script.finally(() => (work.isOver = true))]);
  // The read finds a working connection, so that the write's outcome is known.
  const last = Number(await q.get("invoice"));
  await q.delete("invoice");
  const seen = await watching;
  const verdicts = [judge(work.keys.history()).verdict, judgeCalls(lock, work.locks).verdict];
  assert.ok(!verdicts.includes("unknown"), "the checkers have come to a result");
  return {
    areKeysLinearizable: verdicts[0] === "linearizable",
    isLockExclusive: verdicts[1] === "linearizable",
    doTokensRise: work.tokens.every((token, index) => token > (work.tokens[index - 1] ?? 0)),
    areInvoicesUnique: new Set(work.invoices).size === work.invoices.length,
    watch:
      seen === "compacted"
        ? seen
        : seen.length === last && seen.every((n, index) => n === index + 1)
          ? "complete"
          : "wrong",
  };
}

async function follow(
  changes: AsyncIterable<{ readonly value: string | undefined }>,
): Promise<readonly number[] | "compacted"> {
  const seen: number[] = [];
  try {
    for await (const { value } of changes) {
      if (value === undefined) break;
      seen.push(Number(value));
    }
    return seen;
  } catch (error) {
    if (hasCode(error, "compacted")) return "compacted";
    throw error;
  }
}

class Workload {
  readonly keys = new Recorder();
  readonly locks: Call<LockOp>[] = [];
  readonly tokens: number[] = [];
  readonly invoices: number[] = [];
  isOver = false;
  private time = 0;

  async repeat(step: () => Promise<void>): Promise<void> {
    while (!this.isOver) {
      await step().catch((error: unknown) =>
        assert.ok(hasCode(error, "unavailable", "lost", "conflict"), String(error)),
      );
      await pause(10);
    }
  }

  /**
   * Reads a key, and then replaces what it has read. No write is blind, so none can hide that an earlier one was lost.
   */
  async useKey(q: Quorate, client: string): Promise<void> {
    const { keys } = this;
    const key = "register";
    let token = keys.invoke(client, { type: "get", key }, ++this.time);
    try {
      const from = (await q.get(key)) ?? null;
      keys.complete(token, ++this.time, { value: from });
      const to = String(++this.time);
      token = keys.invoke(client, { type: "cas", key, from, to }, this.time);
      const result = await q.txn(async (tx) => ((await tx.get(key)) ?? null) === from && (tx.put(key, to), true));
      keys.complete(token, ++this.time, { result });
    } catch (error) {
      if (error instanceof QuorateError && error.outcome === "never") keys.fail(token, ++this.time);
      else keys.info(token);
      throw error;
    }
  }

  /**
   * The history has the lock from the beginning of the work until its signal aborts, which it also does at the release.
   */
  useLock(q: Quorate): Promise<void> {
    const work = async ({ token, signal, put }: Lock): Promise<void> => {
      const record = (type: LockOp["type"]): unknown =>
        this.locks.push({ op: { type, owner: String(token), granted: true }, call: ++this.time, ret: ++this.time });
      record("acquire");
      signal.addEventListener("abort", () => record("release"));
      this.tokens.push(token);
      const invoice = Number((await q.get("invoice")) ?? 0) + 1;
      await put("invoice", String(invoice));
      this.invoices.push(invoice);
    };
    return q.lock("invoices", work, { ttlMs: 3000 });
  }
}
