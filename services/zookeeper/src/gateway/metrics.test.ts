import assert from "node:assert/strict";
import { test } from "node:test";

import { Registry } from "@prometheus-io/client";

import { create } from "../state/requests.fixture.ts";
import { stats } from "./stats.ts";
import { Read } from "./opcodes.ts";
import { RawClient, serve } from "./server.fixture.ts";

test("mntr and Prometheus report the same stats under ZooKeeper's names", async (t) => {
  const log = { syncs: 4, syncMs: 10, checkpoints: 1, checkpointMs: 3 };
  const { server, port } = await serve(t, { log: () => log });
  const registry = new Registry();
  server.observe(registry);
  const client = await RawClient.connect(t, port);
  const { op, record } = create("/watched");
  client.begin(Read.exists, (out) => {
    out.text("/watched");
    out.boolean(true);
  });
  client.begin(op, record);
  for (let packets = 0; packets < 3; packets++) await client.reply();
  const keys = stats(server.view);
  const text = await registry.metrics();
  for (const [name, value] of [
    ["znode_count", 6],
    ["num_alive_connections", 1],
    ["packets_received", 3],
    ["connection_request_count", 1],
  ] as const) {
    assert.equal(keys.get(name), value);
    assert.match(text, new RegExp(`^${name} ${value}$`, "m"));
  }
  assert.deepEqual([keys.get("avg_fsynctime"), keys.get("cnt_fsynctime")], [2.5, 4]);
  assert.match(text, /^fsynctime_sum 10$/m);
  assert.deepEqual([keys.get("cnt_readlatency"), keys.get("cnt_updatelatency")], [1, 2]);
  assert.match(text, /^updatelatency\{quantile="0\.99"\} \d/m);
  assert.equal(keys.get("max_node_created_watch_count"), 1);
  // Only a leader reports this metric, and a standalone server does not count as one.
  assert.ok(!keys.has("quorum_size"));
  assert.doesNotMatch(text, /^quorum_size/m);
});

test("a leader counts the followers that answer, and all voters", async (t) => {
  const { server, group } = await serve(t);
  group.report({ voters: ["n1", "n2", "n3"] });
  const peer = { match: 0, slow: false, state: "" };
  group.report({
    peers: [
      { ...peer, node: "n2", active: true },
      { ...peer, node: "n3", active: false },
      { ...peer, node: "observer", active: true },
    ],
  });
  const keys = stats(server.view);
  const names = ["synced_followers", "synced_observers", "learners", "quorum_size"];
  assert.deepEqual(
    names.map((name) => keys.get(name)),
    [1, 1, 2, 3],
  );
});
