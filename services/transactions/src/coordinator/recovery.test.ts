import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as pause } from "node:timers/promises";

import type { LedgerCommand } from "../ledger/commands.ts";
import type { Participant } from "../participants/participant.ts";
import type { Participants } from "../participants/participants.ts";
import { until } from "../services.fixture.ts";
import type { Coordinator } from "./coordinator.ts";
import { Recovery } from "./recovery.ts";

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
