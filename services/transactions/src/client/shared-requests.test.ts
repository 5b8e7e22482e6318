import assert from "node:assert/strict";
import { test } from "node:test";

import type { DecidedAnswer } from "@quorate/commit/ledger";

import type { CommitRequest } from "./ledger-client.ts";
import { SharedRequests } from "./shared-requests.ts";

/**
 * A ledger that records its requests. It aborts the transaction named `conflict`. In a batch, it loses the answer for
 * `lost`, and loses all answers if `broken` is among the transactions.
 */
class FakeLedger {
  readonly requests: string[] = [];

  commit({ tx }: CommitRequest): Promise<DecidedAnswer> {
    this.requests.push(`alone: ${tx}`);
    return Promise.resolve(answerTo(tx));
  }

  commitAll(all: readonly CommitRequest[]): Promise<readonly (DecidedAnswer | undefined)[]> {
    this.requests.push(`shared: ${all.map(({ tx }) => tx).join(" ")}`);
    if (all.some(({ tx }) => tx === "broken")) return Promise.resolve([]);
    return Promise.resolve(all.map(({ tx }) => (tx === "lost" ? undefined : answerTo(tx))));
  }
}

function answerTo(tx: string): DecidedAnswer {
  return { outcome: tx === "conflict" ? "aborted" : "committed", reason: "", by: "" };
}

function writing(tx: string, value: string = "YQ=="): CommitRequest {
  const keyspaces = { left: { reads: [], writes: [{ key: "a", value }] } };
  return { tx, key: "", participants: [], keyspaces };
}

async function commitAtOnce(...requests: readonly CommitRequest[]) {
  const ledger = new FakeLedger();
  const shared = new SharedRequests(ledger);
  const answers = await Promise.all(requests.map((request) => shared.commit(request, Infinity)));
  return { requests: ledger.requests, outcomes: answers.map(({ outcome }) => outcome) };
}

test("transactions with key spaces share a request, and each has its own outcome", async () => {
  assert.deepEqual(await commitAtOnce(writing("first"), writing("conflict"), writing("lost")), {
    requests: ["shared: first conflict lost", "alone: lost"],
    outcomes: ["committed", "aborted", "committed"],
  });
});

test("after a shared request has failed, each transaction is sent alone", async () => {
  const { requests } = await commitAtOnce(writing("first"), writing("broken"));
  assert.deepEqual(requests, ["shared: first broken", "alone: first", "alone: broken"]);
});

test("large transactions, and those without key spaces, are not part of that request", async () => {
  const databases = { tx: "databases", key: "", participants: ["orders"], keyspaces: {} };
  const large = writing("large", "YWFh".repeat(4000));
  const { requests } = await commitAtOnce(writing("first"), large, databases, writing("second"));
  assert.deepEqual(requests, ["alone: large", "shared: databases", "shared: first second"]);
});

test("a transaction that is alone in its turn has a request of its own", async () => {
  assert.deepEqual((await commitAtOnce(writing("first"))).requests, ["alone: first"]);
});
