import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";

import { RunningNode } from "./running-node.ts";
import { nodeSettings } from "./settings/node-settings.ts";

test("a node fails its health check after a minute without a block", async (t) => {
  const dataDir = await mkdtemp(path.join(tmpdir(), "quorate-ethereum-"));
  // The other validators never start, so the chain does not advance and its age equals the service's uptime.
  const cluster = "n1=127.0.0.1:0,n2=127.0.0.1:1,n3=127.0.0.1:2";
  const chain = { services: "ethereum", chain: "proof-of-stake", logLevel: "error" };
  const node = new RunningNode({
    settings: nodeSettings({ flags: { name: "n1", dataDir, cluster, portBase: 0, ...chain } }),
    onFatal: (error) => assert.fail(String(error)),
  });
  t.after(async () => {
    await node.stop();
    await rm(dataDir, { recursive: true });
  });
  const { http } = await node.start();
  assert.equal((await fetch(`http://${http}/health`)).status, 200);
  const laterMs = Date.now() + 61_000;
  t.mock.method(Date, "now", () => laterMs);
  const stalled = await fetch(`http://${http}/health`);
  assert.equal(stalled.status, 503);
  assert.match(await stalled.text(), /ethereum has had no new block for \d+ s/);
  assert.equal((await fetch(`http://${http}/health?serializable=true`)).status, 200);
});
