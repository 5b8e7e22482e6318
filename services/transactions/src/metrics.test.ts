import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import {
  Coordinator,
  encodeCommand,
  Future,
  Ledger,
  type LedgerCommand,
  Recovery,
  RECOVERY_DEFAULTS,
  txIdOf,
} from "@quorate/commit/ledger";
import { until } from "@quorate/testkit/wait";
import { Registry } from "prom-client";

import { failPolls, startAccounts, transfer } from "./accounts.fixture.ts";
import { TransactionMetrics } from "./metrics.ts";
import { systemTimers } from "./tasks.ts";

const NOW = 1_700_000_000_000;
const ALICE_UP = '_participant_up{participant="alice"}';
const BOB_UP = '_participant_up{participant="bob"}';

/** Returns a metric's value. `name` is the part of its name after `quorate_transactions`. */
async function sample(registry: Registry, name: string): Promise<number | undefined> {
  const start = `quorate_transactions${name} `;
  const line = (await registry.metrics()).split("\n").find((each) => each.startsWith(start));
  return line === undefined ? undefined : Number(line.slice(start.length));
}

/** Metrics of a node with a ledger that the test writes. `alice` answers polls, and `bob` does not. */
function observe(t: TestContext) {
  const ledger = new Ledger();
  const apply = (command: LedgerCommand, timeMs: number = NOW): void => {
    ledger.apply(encodeCommand(command), { timeMs });
  };
  apply({ type: "nameLedger", ledger: "home" });
  const names = ["alice", "bob"];
  for (const name of names) {
    apply({ type: "register", registration: { name, type: "http", url: "", secret: "", identity: "" } });
  }
  const state = {
    ledger,
    isLeader: false,
    nowMs: NOW,
    execute: () => new Future<never>(),
    refresh: () => new Future<never>(),
  };
  const coordinator = new Coordinator({
    name: "n1",
    replica: state,
    keyspaces: new Map(),
    // The poll of `bob` never reaches its time limit.
    timers: { ...systemTimers, after: () => () => {} },
    onError: assert.ifError,
  });
  const recovery = new Recovery({
    ...RECOVERY_DEFAULTS,
    coordinator,
    participants: { names, get: (name) => (name === "alice" ? Future.of(undefined) : new Future()) },
    ledgerName: "home",
    isTemporary: () => false,
    onEvent: () => {},
  });
  const ticker = setInterval(() => recovery.tick(), 1);
  const registry = new Registry();
  const metrics = new TransactionMetrics(registry, coordinator, recovery);
  t.after(() => {
    clearInterval(ticker);
    metrics.close();
  });
  return { state, apply, registry };
}

test("metrics count outcomes, and the branches that recovery ends or finds contrary", async (t) => {
  const { manager, bob, transactions } = await startAccounts(t);
  const { registry } = manager.metrics;
  const names = ['_total{outcome="committed"}', '_total{outcome="aborted"}', "_recovered_total"];
  const read = () => {
    const all = [...names, "_heuristic_total", "_unfinished"];
    return Promise.all(all.map((name) => sample(registry, name)));
  };
  assert.deepEqual(await read(), [0, 0, 0, 0, 0]);

  const left = manager.newTx();
  bob.prepared.set(left, 10);
  await manager.commit(left, "bob");
  await assert.rejects(manager.commit(manager.newTx(), "carol"), /unknownParticipant/);
  await until("recovery has committed", () => manager.ledger.unfinished.size === 0);
  assert.deepEqual(await read(), [1, 1, 1, 0, 0]);

  // The participant has neither a prepared branch nor a commit for this transaction.
  const lost = manager.newTx();
  await manager.commit(lost, "bob");
  await until("the loss is counted", async () => (await sample(registry, "_heuristic_total")) !== 0);
  assert.deepEqual(await read(), [2, 1, 1, 1, 1]);
  assert.equal(await manager.server.acknowledge(lost), "");
  assert.deepEqual(await read(), [2, 1, 1, 1, 0]);
  await transfer(transactions);
  assert.equal(await sample(registry, names[0]!), 3);
});

test("a participant is down while its polls fail", async (t) => {
  const { manager, bob } = await startAccounts(t);
  const becomes = (name: string, value: number): Promise<unknown> => {
    const holds = async () => (await sample(manager.metrics.registry, name)) === value;
    return until(`${name} is ${value}`, holds);
  };
  await becomes(BOB_UP, 1);
  failPolls(bob);
  await becomes(BOB_UP, 0);
  await becomes(ALICE_UP, 1);
  bob.onInDoubt = undefined;
  await becomes(BOB_UP, 1);
});

test("a node reports a participant as up only while it leads, and after a poll has succeeded", async (t) => {
  const { state, registry } = observe(t);
  const read = () => Promise.all([ALICE_UP, BOB_UP].map((name) => sample(registry, name)));
  assert.deepEqual(await read(), [undefined, undefined]);
  state.isLeader = true;
  await until("alice was polled", async () => (await sample(registry, ALICE_UP)) === 1);
  assert.deepEqual(await read(), [1, undefined]);
  state.isLeader = false;
  await until("no sample is left", async () => (await sample(registry, ALICE_UP)) === undefined);
});

test("the age is that of the oldest unfinished transaction, also after a report on one of its branches", async (t) => {
  const { state, apply, registry } = observe(t);
  assert.equal(await sample(registry, "_oldest_seconds"), 0);
  const [old, young] = ["1", "2"].map((end) => {
    return txIdOf({ ledger: "home", deadlineMs: NOW + 100_000 }, end);
  });
  const commit = { type: "commit", attempt: "", key: "", participants: ["alice", "bob"] } as const;
  apply({ ...commit, tx: old! });
  state.nowMs += 90_000;
  apply({ ...commit, tx: young! }, state.nowMs);
  const branches = [{ tx: old!, participant: "alice", state: "done" }] as const;
  apply({ type: "report", branches }, state.nowMs);
  assert.equal(await sample(registry, "_unfinished"), 2);
  assert.equal(await sample(registry, "_oldest_seconds"), 90);
});
