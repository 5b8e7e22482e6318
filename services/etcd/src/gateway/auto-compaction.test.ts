import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { TestGroup } from "@quorate/host/testing";
import { FakeClock } from "@quorate/service/conformance";

import { put, run } from "../state/requests.fixture.ts";
import { EtcdStore } from "../state/store.ts";
import { AutoCompaction, type Retention } from "./auto-compaction.ts";

const HOUR = 3_600_000;

async function begin(t: TestContext, retention: Retention) {
  const store = new EtcdStore();
  const clock = new FakeClock();
  const member = await TestGroup.start(t, store);
  const pass = (ms: number): void => {
    clock.pass(ms);
    member.settle();
  };
  const compaction = new AutoCompaction(store, member.group, retention, clock);
  const write = (count: number): void => {
    for (let i = 0; i < count; i++) run(store, put("k", String(i)));
  };
  return { store, pass, member, compaction, write };
}

test("changes stay readable for the retained time, and little longer", async (t) => {
  const { store, pass, compaction, write } = await begin(t, { type: "periodic", ms: 2 * HOUR });
  for (let tenth = 0; tenth < 60; tenth++) {
    write(10);
    pass(HOUR / 10);
    const kept = store.revision - store.compactRevision;
    if (tenth >= 25) assert.ok(kept >= 190 && kept <= 220, `${kept} of ten for each tenth`);
  }
  compaction.close();
  const { compactRevision } = store;
  write(1000);
  pass(9 * HOUR);
  assert.equal(store.compactRevision, compactRevision);
});

test("the last revisions are kept, and only the leader compacts", async (t) => {
  const { store, pass, member, write } = await begin(t, { type: "revision", revisions: 100 });
  member.report({ role: "follower" });
  write(500);
  pass(HOUR);
  assert.equal(store.compactRevision, -1);
  member.report({ role: "leader" });
  pass(HOUR);
  assert.equal(store.compactRevision, store.revision - 100);
});
