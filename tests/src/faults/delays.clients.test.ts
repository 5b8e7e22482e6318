/** The cells of the table of faults in which the original's clients notice nothing but a delay. So must ours. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { canRunCells, runCell } from "./cell-process.ts";
import { details } from "./page.ts";
import type { Seen } from "./results.ts";

const UNHARMED = { lostSessions: 0, lostLeaderships: 0, hasRecovered: true };
const UNNOTICED = { ...UNHARMED, failedCalls: 0, reconnections: 0 };

const CASES: readonly (readonly [title: string, cell: string, expected: Partial<Seen>])[] = [
  ["Patroni stays the primary while its member's disk stands still", "patroni/stall/follower/35s", UNHARMED],
  ["the Go client waits for a lone member's disk", "go/stall/lone/6s", UNNOTICED],
  ["the Go client gets past a member that restarts behind a firewall", "go/firewall/follower/20s", UNHARMED],
  ["serializable reads do not wait behind writes", "go-serializable/pause/majority/20s", { failedCalls: 0 }],
  ["watchers keep their connections to a member that is cut off", "go-watchers/cut/follower/15s", { reconnections: 0 }],
  ["kazoo waits for a lone server's disk", "kazoo/stall/lone/6s", UNNOTICED],
  ["kazoo waits while the servers briefly cannot reach each other", "kazoo/cut/majority/5s", UNNOTICED],
];

const skip = !canRunCells() && "this user may not create network namespaces";

for (const [title, cell, expected] of CASES) {
  test(title, { skip }, async () => {
    const result = await runCell(cell);
    assert.deepEqual(result.quorate, { ...result.quorate, ...expected }, details(cell, result));
  });
}

test(
  "the Go client's calls outlast a loss of the quorum that is longer than the request timeout",
  { skip },
  async () => {
    const cell = "go-patient/pause/majority/20s";
    const result = await runCell(cell);
    const { errors, longestWaitMs } = result.quorate;
    // A write that went to the leader before the member noticed its silence has an unknown outcome, as on etcd.
    const others = Object.keys(errors).filter((error) => error !== "etcdserver: request timed out");
    assert.deepEqual(others, [], details(cell, result));
    assert.ok(result.quorate.failedCalls < 15 && longestWaitMs > 10_000, details(cell, result));
  },
);
