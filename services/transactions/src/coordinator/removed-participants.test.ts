import { test } from "node:test";

import type { Participants } from "../participants/participants.ts";
import { until } from "../services.fixture.ts";
import type { Coordinator } from "./coordinator.ts";
import { Recovery } from "./recovery.ts";

test("old marker rows are removed again once an unreachable participant is unregistered", async (t) => {
  let sweeps = 0;
  const orders = {
    inDoubt: () => Promise.resolve([]),
    markers: () => Promise.resolve([]),
    forget: () => Promise.resolve(void sweeps++),
  };
  const names = ["orders", "stock"];
  const get = (name: string) => {
    return name === "orders" ? Promise.resolve(orders) : Promise.reject(new Error("refused"));
  };
  const ledger = { name: "l", unfinished: new Map(), latestConfirmedAt: () => undefined };
  // Polls without prepared branches use no other members of these.
  const participants = { names, get } as unknown as Participants;
  const coordinator = { isLeader: true, ledger, keyspaces: new Map() } as unknown as Coordinator;
  const times = { intervalMs: 4, graceMs: 0, sweepMs: 20 };
  const recovery = new Recovery({ coordinator, participants, onEvent: () => {}, ...times });
  t.after(() => recovery.close());
  await until("a poll of stock has failed", () => recovery.problems.has("stock"));
  names.pop();
  sweeps = 0;
  await until("old rows are removed", () => sweeps > 0);
});
