import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { RunningNode } from "./running-node.ts";
import { nodeSettings } from "./settings/node-settings.ts";

/** A validator whose key nobody has. */
const NOBODY = `0x${"1".repeat(40)}`;
/**
 * Proof of work needs neither a founding nor a download, so such a node has a state at once. Without a key, it mines
 * nothing.
 */
const IDLE = { chain: "proof-of-work", validators: NOBODY };

/** Starts a node of a chain that cannot advance, and returns the address of its HTTP port. */
async function start(t: TestContext, flags: Readonly<Record<string, string>>): Promise<string> {
  const dataDir = await mkdtemp(path.join(tmpdir(), "quorate-ethereum-"));
  const chain = { services: "ethereum", chain: "proof-of-authority", logLevel: "error", ...flags };
  const node = new RunningNode({
    settings: nodeSettings({ flags: { name: "n1", dataDir, portBase: 0, ...chain } }),
    onFatal: (error) => assert.fail(String(error)),
  });
  t.after(async () => {
    await node.stop();
    await rm(dataDir, { recursive: true });
  });
  const { http } = await node.start();
  return http!;
}

test("a node that cannot know yet whether its chain has run before is not healthy", async (t) => {
  const http = await start(t, { validators: NOBODY, peers: "127.0.0.1:1" });
  const health = await fetch(`http://${http}/health`);
  assert.equal(health.status, 503);
  assert.match(await health.text(), /has no state of the Ethereum chain yet/);
  assert.match(await (await fetch(`http://${http}/status`)).text(), /"healthy":false,"reason":"this node has no state/);
});

test("a chain needs its validators", async (t) => {
  await assert.rejects(start(t, {}), /needs its --validators.*use quorate up/);
});

test("a consortium's validator refuses to serve the public, and a follower's key must have a use", async (t) => {
  const key = `0x${"1".repeat(40)}`;
  const consortium = { chain: "bft", validators: key, peers: `${key}@127.0.0.1:1` };
  const validator = { ...consortium, validatorKeyFile: "n1.key" };
  await assert.rejects(start(t, { ...validator, acceptFollowers: "true" }), /move --accept-followers to a follower/);
  for (const flags of [validator, { ...consortium, peers: "127.0.0.1:1" }]) {
    await assert.rejects(start(t, { ...flags, followerKeyFile: "f1.key" }), /--follower-key-file is for a node/);
  }
});

test("a validator that lists its peers without their keys is refused, because it could never found the chain", async (t) => {
  const flags = { validators: `${NOBODY},0x${"2".repeat(40)}`, validatorKeyFile: "n1.key", peers: "127.0.0.1:1" };
  await assert.rejects(start(t, flags), /must know the other validators' keys/);
});

test("a node fails its health check after a minute without a block", async (t) => {
  // Nobody has the validator's key, so the chain does not advance and its age equals the service's uptime.
  const http = await start(t, IDLE);
  assert.equal((await fetch(`http://${http}/health`)).status, 200);
  const laterMs = Date.now() + 61_000;
  t.mock.method(Date, "now", () => laterMs);
  const stalled = await fetch(`http://${http}/health`);
  assert.equal(stalled.status, 503);
  assert.match(await stalled.text(), /ethereum has had no new block for \d+ s/);
  assert.equal((await fetch(`http://${http}/health?serializable=true`)).status, 200);
});

test("a node is not healthy before its chain has the trusted block", async (t) => {
  const http = await start(t, { trustedBlock: `1000:0x${"A".repeat(64)}`, ...IDLE });
  assert.match(await (await fetch(`http://${http}/health`)).text(), /has not yet reached --trusted-block 1000/);
});
