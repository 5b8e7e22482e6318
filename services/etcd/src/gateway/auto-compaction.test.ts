import assert from "node:assert/strict";
import { test } from "node:test";

import { FakeClock } from "@quorate/service/conformance";

import { put, run } from "../state/requests.fixture.ts";
import { EtcdStore } from "../state/store.ts";
import { AutoCompaction, type Retention } from "./auto-compaction.ts";

const HOUR = 3_600_000;

function begin(retention: Retention) {
  const store = new EtcdStore();
  const clock = new FakeClock();
  const leadership = { isLeader: true };
  const group = {
    get isLeader() {
      return leadership.isLeader;
    },
    submit: (command: Uint8Array) => {
      store.apply(command);
      return 0;
    },
  };
  const compaction = new AutoCompaction(store, group, retention, clock);
  const write = (count: number): void => {
    for (let i = 0; i < count; i++) run(store, put("k", String(i)));
  };
  return { store, clock, leadership, compaction, write };
}

test("changes stay readable for the retained time, and little longer", () => {
  const { store, clock, compaction, write } = begin({ type: "periodic", ms: 2 * HOUR });
  for (let tenth = 0; tenth < 60; tenth++) {
    write(10);
    clock.pass(HOUR / 10);
    const kept = store.revision - store.compactRevision;
    if (tenth >= 25) assert.ok(kept >= 190 && kept <= 220, `${kept} of ten for each tenth`);
  }
  compaction.close();
  const { compactRevision } = store;
  write(1000);
  clock.pass(9 * HOUR);
  assert.equal(store.compactRevision, compactRevision);
});

test("the last revisions are kept, and only the leader compacts", () => {
  const { store, clock, leadership, write } = begin({ type: "revision", revisions: 100 });
  leadership.isLeader = false;
  write(500);
  clock.pass(HOUR);
  assert.equal(store.compactRevision, -1);
  leadership.isLeader = true;
  clock.pass(HOUR);
  assert.equal(store.compactRevision, store.revision - 100);
});
