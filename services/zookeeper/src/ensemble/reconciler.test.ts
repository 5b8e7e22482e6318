import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate } from "node:timers/promises";

import type { Group } from "@quorate/host";

import type { StoreResult } from "../state/results.ts";
import type { ZooKeeperStore } from "../state/store.ts";
import { Reconciler } from "./reconciler.ts";

test("a leader that cannot complete a change retries less and less often, and at once after an event", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  let nowMs = 0;
  const attempts: number[] = [];
  const advance = async (untilMs: number): Promise<void> => {
    for (await setImmediate(); nowMs < untilMs; await setImmediate()) {
      nowMs += 50;
      t.mock.timers.tick(50);
    }
  };
  // Server 3 cannot be removed, since server 2 does not answer.
  const none = { outgoing: [], learners: [], promotable: [], removed: [], traits: [] };
  const log = { configuration: { voters: ["1", "2", "3"], ...none }, peers: [] };
  const group = { isLeader: true, log, read: async () => void attempts.push(nowMs) };
  const store = { isConfigured: true, configuration: "server.1=a:1:2\nserver.2=b:1:2" };
  // The reconciler uses no other fields while it waits.
  const reconciler = new Reconciler("1", group as unknown as Group<StoreResult>, store as ZooKeeperStore);
  t.after(() => reconciler.close());
  void reconciler.run();
  await advance(4000);
  assert.deepEqual(attempts.splice(0), [0, 50, 150, 350, 750, 1550, 2550, 3550]);
  void reconciler.run();
  await advance(4200);
  assert.deepEqual(attempts, [4000, 4050, 4150]);
});
