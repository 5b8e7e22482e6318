import assert from "node:assert/strict";
import { test } from "node:test";

import { Buckets } from "@quorate/net/metrics";

import { History, parseHistory } from "./history.ts";

test("a node remembers fifteen minutes of stats and a hundred events", (t) => {
  t.mock.timers.enable({ apis: ["setInterval", "Date"], now: 1_000_000 });
  const syncSeconds = new Buckets([]);
  const group = { appliedIndex: 100, latencies: { take: () => [4, 1, 3] } };
  const history = new History({ name: "n1", groups: [group], metrics: { syncSeconds } });
  history.start();
  for (let i = 0; i < 200; i++) {
    group.appliedIndex += 50;
    syncSeconds.observe(0.002);
    const elected = { type: "elected", term: i };
    history.note({ group: "etcd", note: elected });
    history.note({ group: "etcd", note: { type: "campaigning" } });
    t.mock.timers.tick(5000);
  }
  history.stop();
  const read = parseHistory(JSON.parse(JSON.stringify(history.read())));
  assert.ok(read !== undefined);
  assert.deepEqual([read.samples.length, read.events.length], [180, 100]);
  const { entries, syncMs, medianMs, p99Ms } = read.samples.at(-1)!;
  assert.deepEqual([entries, medianMs, p99Ms], [10, 3, 4]);
  assert.ok(Math.abs(syncMs! - 2) < 1e-6);
  assert.equal(read.events.at(-1)?.text, "elected leader in term 199");
});
