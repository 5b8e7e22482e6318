/** Tests on `memory://` with a fake clock: the migration of records over thirty days, and claims without an answer. */

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { connect, QuorateError } from "../index.ts";
import { MemoryStore } from "../store/memory.ts";
import { RecordingLogger } from "../suites/logger.fixture.ts";

const DAY_MS = 86_400_000;
const [EARLIER, LISTED] = ["report.schedule/last-run", "quorate.jobs/report"];

/** Replaces the clock that jobs on `memory://` use. Returns a function that advances it, and lets the jobs finish. */
function fakeClock(t: TestContext): (ms: number) => Promise<void> {
  t.mock.timers.enable({ apis: ["setTimeout", "Date"], now: 100.5 * DAY_MS });
  return async (ms) => {
    t.mock.timers.tick(ms);
    for (let turn = 0; turn < 20; turn++) await new Promise(setImmediate);
  };
}

async function clientOf(name: string) {
  const q = connect(`memory://${name}`, { logger: new RecordingLogger() });
  await q.get("loaded");
  await q.jobs("loaded");
  return q;
}

test("an earlier release's record is kept up to date until thirty days after an old instance has last written it", async (t) => {
  await using q = await clientOf("earlier-keys");
  const advance = fakeClock(t);
  const earlierRun = (day: number) => q.put(EARLIER, JSON.stringify({ due: day * DAY_MS, missed: 0, state: "ended" }));
  const keys = async () => (await q.list({ prefix: "" })).map(({ key }) => key);
  await Promise.all([earlierRun(100), q.put(LISTED, JSON.stringify({ name: "report", schedule: DAY_MS, since: 0 }))]);
  assert.equal((await q.jobs("report"))[0]?.nextDue, 101 * DAY_MS);
  const days: number[] = [];
  void q.every("report", DAY_MS, ({ due }) => days.push(due / DAY_MS));
  await advance(0);
  assert.deepEqual([days, await q.get("__quorate/jobs/v1/runs/report")], [[], await q.get(EARLIER)]);
  for (let day = 101; day <= 140; day++) {
    if (day === 110) await earlierRun(110);
    await advance(DAY_MS);
    assert.equal(JSON.parse((await q.get(EARLIER))!).due, day * DAY_MS);
  }
  assert.deepEqual([days.length, days.includes(110), (await q.jobs({ prefix: "" })).length], [39, false, 1]);
  await advance(DAY_MS);
  assert.deepEqual([days.at(-1), await keys()], [141, []]);
});

test("retireJob deletes an earlier release's keys too", async () => {
  await using q = await clientOf("retired");
  await Promise.all([q.put(EARLIER, "{}"), q.put(LISTED, "{}")]);
  assert.deepEqual([await q.retireJob("report"), await q.list({ prefix: "" })], [true, []]);
});

for (const isExecuted of [true, false]) {
  test(`a run takes place once if its claim gets no answer, and was ${isExecuted ? "" : "not "}executed`, async (t) => {
    await using q = await clientOf(`unanswered-${isExecuted}`);
    const syncs = q.schedules("sync");
    await syncs.set("a", 2 ** 48);
    await syncs.trigger("a");
    const call = MemoryStore.prototype.call; // oxlint-disable-line typescript/unbound-method
    let isLost = false;
    t.mock.method(MemoryStore.prototype, "call", async function (this: MemoryStore, ...args: Parameters<typeof call>) {
      if (isLost || !JSON.stringify(args[1]).includes(Buffer.from("claimed").toString("hex")))
        return call.apply(this, args);
      isLost = true;
      if (isExecuted) await call.apply(this, args);
      throw new QuorateError("unavailable", "no answer", "unknown");
    });
    const stop = new AbortController();
    await syncs.run(({ previous }) => stop.abort({ previous }), { signal: stop.signal });
    assert.deepEqual([isLost, stop.signal.reason], [true, { previous: undefined }]);
  });
}
