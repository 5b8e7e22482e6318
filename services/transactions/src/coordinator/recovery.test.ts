import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { setTimeout as pause } from "node:timers/promises";

import type { LedgerCommand, TxState } from "../ledger/commands.ts";
import type { Participant } from "../participants/participant.ts";
import type { Participants } from "../participants/participants.ts";
import { until } from "../services.fixture.ts";
import { branchId, txIdOf } from "../tx-id.ts";
import type { Coordinator } from "./coordinator.ts";
import { Recovery, type RecoveryEvent } from "./recovery.ts";

test("a database keeps its decisions while another participant does not answer", async () => {
  let isStockUp = false;
  let sweeps = 0;
  const answering = {
    inDoubt: () => Promise.resolve([]),
    markers: () => Promise.resolve([]),
    forget: () => Promise.resolve(void sweeps++),
  } as Partial<Participant> as Participant;
  const participants = {
    names: ["orders", "stock"],
    get: (name: string) => {
      if (name === "orders" || isStockUp) return Promise.resolve(answering);
      return Promise.reject(new Error("connection refused"));
    },
  } as Partial<Participants> as Participants;
  const ledger = { name: "l", unfinished: new Map(), latestConfirmedAt: () => undefined };
  const coordinator = { isLeader: true, ledger, keyspaces: new Map() } as unknown as Coordinator;
  const options = { coordinator, participants, onEvent: () => {}, intervalMs: 4, graceMs: 0 };
  const recovery = new Recovery({ ...options, sweepMs: 20 });
  try {
    await until("stock is missed", () => recovery.problems.has("stock"));
    await pause(100);
    assert.equal(sweeps, 0);
    isStockUp = true;
    await until("old rows are removed", () => sweeps > 0);
  } finally {
    recovery.close();
  }
});

test("all old marker rows are removed, and those of heuristic outcomes are reported once", async () => {
  const [contrary, ...others] = Array.from({ length: 2500 }, (_, index) => `q.l.1.${index}`);
  const rows = new Set([contrary!, ...others]);
  const reports: LedgerCommand[] = [];
  const orders = {
    inDoubt: () => Promise.resolve([]),
    markers: () => Promise.resolve([...rows].slice(0, 1000)),
    forget: (txs: readonly string[]) => Promise.resolve(txs.forEach((tx) => rows.delete(tx))),
  } as Partial<Participant> as Participant;
  const ledger = {
    name: "l",
    unfinished: new Map([[contrary, { tx: contrary, timeMs: 0, branches: [] }]]),
    latestConfirmedAt: () => undefined,
    state: (tx: string) => (tx === contrary ? "aborted" : "committed"),
  };
  const coordinator = {
    isLeader: true,
    ledger,
    keyspaces: new Map(),
    execute: (command: LedgerCommand) => Promise.resolve(reports.push(command)),
  } as unknown as Coordinator;
  const participants = {
    names: ["orders"],
    get: () => Promise.resolve(orders),
  } as unknown as Participants;
  const recovery = new Recovery({
    coordinator,
    participants,
    onEvent: () => {},
    intervalMs: 4,
    graceMs: 0,
    sweepMs: 20,
  });
  try {
    await until("no row is left", () => rows.size === 0);
    const branches = [{ tx: contrary, participant: "orders", state: "contrary" }];
    assert.deepEqual(reports, [{ type: "report", branches }]);
  } finally {
    recovery.close();
  }
});

/** Runs recovery with a ledger that has one confirmed commit, at `stock`. Returns the growing list of events. */
function recover(
  t: TestContext,
  databases: Readonly<Record<"orders" | "stock", Partial<Participant>>>,
  state: (tx: string) => TxState = () => "undecided",
): readonly RecoveryEvent[] {
  const confirmed = txIdOf({ ledger: "l", deadlineMs: Date.now() }, "0");
  const ledger = {
    name: "l",
    unfinished: new Map(),
    latestConfirmedAt: (name: string) => (name === "stock" ? confirmed : undefined),
    confirmedAt: () => [confirmed],
    state,
    decision: () => undefined,
  };
  const coordinator = {
    isLeader: true,
    nowMs: Date.now(),
    ledger,
    keyspaces: new Map(),
    refresh: () => Promise.resolve(true),
    execute: () => Promise.resolve(),
  } as unknown as Coordinator;
  const idle = {
    inDoubt: () => Promise.resolve([]),
    markers: () => Promise.resolve([]),
    forget() {},
  };
  const participants = {
    names: ["orders", "stock"],
    get: (name: "orders" | "stock") => Promise.resolve({ ...idle, ...databases[name] }),
  } as unknown as Participants;
  const times = { intervalMs: 4, graceMs: 0, sweepMs: 20 };
  const events: RecoveryEvent[] = [];
  const onEvent = (event: RecoveryEvent): void => void events.push(event);
  const recovery = new Recovery({ coordinator, participants, onEvent, ...times });
  t.after(() => recovery.close());
  return events;
}

/** A participant with a prepared branch of a transaction that `orders` decides. */
function following(deadlineMs: number): Partial<Participant> & { readonly prepared: Set<string> } {
  const prepared = new Set([branchId(txIdOf({ ledger: "l", deadlineMs }, "1"), "orders")]);
  return {
    prepared,
    inDoubt: () => Promise.resolve([...prepared]),
    committed: allCommitted,
    settle: (tx) => Promise.resolve(void prepared.delete(tx)),
  };
}

/** A database that has committed each transaction that it decides. */
const committing: Partial<Participant> = {
  committed: allCommitted,
  decide: () => Promise.resolve("committed"),
};

function allCommitted(txs: readonly string[]): Promise<ReadonlySet<string>> {
  return Promise.resolve(new Set(txs));
}

test("a database keeps an old decision until a prepared branch has followed it", async (t) => {
  let [ordersSweeps, stockSweeps] = [0, 0];
  const stock = following(Date.now() - 2 * 86_400_000);
  stock.forget = () => Promise.resolve(void stockSweeps++);
  const orders: Partial<Participant> = {
    // With the real intervals, all first polls end before the first removal.
    inDoubt: () => until("stock was polled", () => stockSweeps > 0).then(() => []),
    committed: async (txs) => {
      await until("the query has taken several polls", () => stockSweeps >= 3);
      return new Set(ordersSweeps === 0 ? txs : []);
    },
    forget: () => Promise.resolve(void ordersSweeps++),
  };
  recover(t, { orders, stock });
  await until("old rows are removed", () => ordersSweeps > 0);
  assert.equal(stock.prepared.size, 0);
});

for (const isReplica of [false, true]) {
  const fact = isReplica ? "stays prepared on a replica" : "follows its decision on a primary";
  test(`while marker rows cannot be read, a branch ${fact}`, async (t) => {
    let reads = 0;
    const stock = following(Date.now() + 60_000);
    stock.committed = () => Promise.reject(new Error(`lock timeout ${++reads}`));
    stock.checkPrimary = () =>
      isReplica ? Promise.reject(new Error("replica")) : Promise.resolve();
    recover(t, { orders: committing, stock });
    await until("four polls have failed", () => reads >= 4);
    assert.equal(stock.prepared.size, isReplica ? 1 : 0);
  });
}

test("a lost commit is reported although a prepared branch cannot be ended", async (t) => {
  const stock = following(Date.now() - 1000);
  stock.committed = () => Promise.resolve(new Set());
  stock.settle = () => Promise.reject(new Error("Connection terminated"));
  const events = recover(t, { orders: committing, stock });
  await until("the poll has failed", () => events.some(({ type }) => type === "unreachable"));
  assert.equal(events[0]?.type, "heuristic");
});

test("failing polls keep only the ended transactions that may have a heuristic outcome", async (t) => {
  const named = (name: string, ms = 60_000) =>
    txIdOf({ ledger: "l", deadlineMs: Date.now() + ms }, name);
  const [aborted, committed, old] = [named("a"), named("c"), named("o", -2 * 86_400_000)];
  const txs = [aborted, committed, old, branchId(named("d"), "orders")];
  let polls = 0;
  const checked: string[] = [];
  const stock: Partial<Participant> = {
    inDoubt: () => Promise.resolve(++polls === 1 ? txs : []),
    committed: (asked) => {
      if (polls <= 3) return Promise.reject(new Error("lock timeout"));
      checked.push(...asked.filter((tx) => txs.includes(tx)));
      return allCommitted(asked);
    },
    settle: () => Promise.resolve(),
  };
  const orders = { committed: () => Promise.resolve(new Set<string>()) };
  const events = recover(t, { orders, stock }, (tx) => {
    if (tx === old || (tx === aborted && polls > 1)) return "aborted";
    return tx === committed && polls > 1 ? "committed" : "undecided";
  });
  await until("a poll has succeeded", () => events.some(({ type }) => type === "reachable"));
  assert.deepEqual(checked, [aborted]);
  assert.deepEqual(events.at(-2), { type: "heuristic", participant: "stock", tx: aborted });
});
