import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { connect } from "../index.ts";
import { MemoryStore } from "../store/memory.ts";
import { StoreBackend } from "../store/store-backend.ts";
import { earlierRecordKey } from "./earlier-keys.ts";
import { JobKeys } from "./job-keys.ts";
import { jobPath, schedulePath } from "./keys.ts";
import type { JobRecord } from "./record.ts";

const CLAIM: JobRecord = { due: 2000, missed: 0, state: "claimed" };

function open(t: TestContext) {
  const name = crypto.randomUUID();
  const [q, backend] = [connect(`memory://${name}`), new StoreBackend(new MemoryStore(name), 10_000)];
  t.after(() => Promise.all([q.close(), backend.close()]));
  return { q, backend };
}

test("a claim fails if the schedule was paused after it was read", async (t) => {
  const { q, backend } = open(t);
  const keys = new JobKeys(backend, "sync/a", schedulePath("sync", "a"));
  await q.schedules("sync").set("a", 1000);
  const before = await keys.load();
  await q.schedules("sync").pause("a");
  assert.equal(await keys.save(before, CLAIM, 0, backend), undefined);
  assert.notEqual(await keys.save(await keys.load(), CLAIM, 0, backend), undefined);
});

test("a claim fails if an instance of an earlier release has written its record after it was read", async (t) => {
  const { q, backend } = open(t);
  const keys = new JobKeys(backend, "report", jobPath("report"));
  await q.put(earlierRecordKey("report"), JSON.stringify({ ...CLAIM, due: 1000 }));
  const before = await keys.load();
  await q.put(earlierRecordKey("report"), JSON.stringify(CLAIM));
  assert.equal(await keys.save(before, CLAIM, 0, backend), undefined);
  assert.notEqual(await keys.save(await keys.load(), CLAIM, 0, backend), undefined);
});
