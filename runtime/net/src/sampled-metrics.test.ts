import assert from "node:assert/strict";
import { test } from "node:test";

import { Registry } from "@prometheus-io/client";

import { Buckets, SampledMetrics } from "./sampled-metrics.ts";

test("values are read at each scrape, and removed labels disappear", async () => {
  const registry = new Registry();
  const metrics = new SampledMetrics(registry);
  const peers = new Map([["n2", 1]]);
  let calls = 3;
  metrics.gauge(
    "up",
    "Peers.",
    (report) => {
      for (const [peer, value] of peers) report(value, { peer });
    },
    ["peer"],
  );
  metrics.counter("calls_total", "Calls.", () => calls);
  const first = await registry.metrics();
  assert.match(first, /^up\{peer="n2"\} 1$/m);
  assert.match(first, /^calls_total 3$/m);

  metrics.gauge("absent", "Never reported.", () => {});
  peers.clear();
  calls = 5;
  const second = await registry.metrics();
  assert.doesNotMatch(second, /n2|^absent/m);
  assert.match(second, /^calls_total 5$/m);

  metrics.close();
  assert.equal((await registry.metrics()).trim(), "");
});

test("a summary reports quantiles, sum and count", async () => {
  const registry = new Registry();
  const metrics = new SampledMetrics(registry);
  metrics.summary("wait", "Waiting.", () => {
    return { count: 4, sum: 10, quantiles: new Map([[0.5, 2]]) };
  });
  const text = await registry.metrics();
  assert.match(text, /^# TYPE wait summary\nwait\{quantile="0\.5"\} 2\nwait_sum 10\nwait_count 4$/m);
});

test("a histogram reports cumulative buckets, sum and count", async () => {
  const registry = new Registry();
  const buckets = new Buckets([1, 2]);
  new SampledMetrics(registry).histogram("wait", "Waiting.", () => [{ labels: { to: "a" }, buckets }]);
  for (const value of [0, 1, 1, 7]) buckets.observe(value);
  assert.deepEqual((await registry.metrics()).trim().split("\n").slice(1), [
    "# TYPE wait histogram",
    'wait_bucket{to="a",le="1"} 3',
    'wait_bucket{to="a",le="2"} 3',
    'wait_bucket{to="a",le="+Inf"} 4',
    'wait_sum{to="a"} 9',
    'wait_count{to="a"} 4',
  ]);
});
