/** Starts one of four validators under proof of authority, whose peers never answer. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { isMarkedFounder, markFounder, Node } from "@quorate/host";
import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";
import { ANY_PORT, rethrow } from "@quorate/testkit/service";
import { until } from "@quorate/testkit/wait";

import { ConsensusAdapter } from "./consensus/consensus-adapter.ts";
import { addressOf, derivedKey } from "./consensus/identity.ts";
import { Founding } from "./peers/founding.ts";
import { prepare } from "./prepare.ts";
import { ethereum } from "./service.ts";
import { type EthereumSettings, settings } from "./settings.ts";
import { Downloads } from "./sync/downloads.ts";

/** The keys in the order of their turns. The node has the second, so block 1 is its turn. */
const KEYS = ["a", "b", "c", "d"]
  .map((name) => derivedKey("test", name))
  .toSorted((a, b) => (addressOf(a) < addressOf(b) ? -1 : 1));
/** A starting node waits this long for a recent block, before it opens its JSON-RPC port without one. */
const CATCH_UP_MS = 10_000;

async function start(t: TestContext, isFounder: boolean) {
  const directory = temporaryDirectory(t);
  const [dataDir, validatorKeyFile] = [path.join(directory, "n1"), path.join(directory, "key")];
  fs.writeFileSync(validatorKeyFile, Buffer.from(KEYS[1]!).toString("hex"));
  const fallbacks = Object.fromEntries(Object.entries(settings).map(([name, { fallback }]) => [name, fallback]));
  const chosen = { chain: "proof-of-authority", validators: KEYS.map(addressOf), validatorKeyFile };
  // The cast is safe because the table has a fallback for each setting.
  const all = { ...fallbacks, ...chosen } as unknown as EthereumSettings;
  const members = new Map([["n1", ANY_PORT]]);
  const node = new Node({ name: "n1", members, founders: ["n1"], listen: ANY_PORT, dataDir, onFatal: rethrow });
  const group = { id: ethereum.groupId, name: ethereum.name };
  const place = { node, group, dataDir, members: [], listenAt: () => ANY_PORT, tls: undefined };
  const service = await prepare({ ...place, logger: node.logger, version: "test", fail: rethrow }, all);
  await node.start();
  if (isFounder) markFounder(dataDir, "all");
  // Each request of a download fails at once, instead of after its timeout.
  t.mock.method(Downloads.prototype, "ask", () => Promise.resolve(undefined));
  const now = performance.now.bind(performance);
  let skippedMs = 0;
  t.mock.method(performance, "now", () => now() + skippedMs);
  const beganMs = performance.now();
  const listening = service.listen().then(() => performance.now() - beganMs);
  /** Lets time pass quickly until the node has opened its port, and returns how long it has waited. */
  const opened = (): Promise<number> => {
    const skipping = setInterval(() => (skippedMs += CATCH_UP_MS), 10);
    return listening.finally(() => clearInterval(skipping));
  };
  atEnd(t, () => node.stop({ graceMs: 1 }));
  atEnd(t, () => service.close(0));
  atEnd(t, opened);
  return { service, dataDir, opened };
}

test("a validator with a new disk abstains and reports a fault until its peers answer", async (t) => {
  const { service, opened } = await start(t, false);
  await opened();
  assert.match(service.stall!(), /has no state of the Ethereum chain yet/);
  const { height, ownPower, abstainingPower } = service.stats();
  assert.deepEqual([height, ownPower, abstainingPower], [0, 0, 1]);
});

test("a founder's own block shows neither that the chain is founded, nor that the node has caught up", async (t) => {
  const { service, dataDir, opened } = await start(t, true);
  await until("it has signed block 1", () => service.stats()["height"] === 1);
  const { mock } = t.mock.method(Founding.prototype, "poll");
  await until("it goes on announcing, or has stopped", () => mock.callCount() >= 2 || !isMarkedFounder(dataDir));
  assert.ok(isMarkedFounder(dataDir));
  assert.ok((await opened()) >= CATCH_UP_MS);
});

test("a node reports a lag of more than 30 s", async (t) => {
  const { service } = await start(t, true);
  await until("it has signed block 1", () => service.stats()["height"] === 1);
  const stalls = [30, 31].map((seconds) => {
    t.mock.method(ConsensusAdapter.prototype, "lagS", () => seconds, { times: 1 });
    return service.stall!();
  });
  assert.equal(stalls[0], "");
  assert.match(stalls[1]!, /is 31 s behind the Ethereum chain/);
});
