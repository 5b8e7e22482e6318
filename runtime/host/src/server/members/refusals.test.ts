import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";

import { Journal } from "@quorate/consensus/conformance";
import { type Address, PeerWarnings, Turn } from "@quorate/net";

import { DisksInMemory, freshDisk } from "./known-disks.fixture.ts";
import { Node } from "../node.ts";
import { Refusals } from "../../core/refusals.ts";
import { Transport } from "../transport/transport.ts";

const ANY_PORT: Address = { host: "127.0.0.1", port: 0 };

test("a node stops if a majority of the other voters refuses it", () => {
  const voters = new Set(["n2", "n3", "n4"]);
  const refusals = new Refusals();
  assert.equal(refusals.refuse("n2", "replacedDirectory", voters), false);
  assert.equal(refusals.refuse("n2", "replacedDirectory", voters), false);
  assert.equal(refusals.refuse("n9", "replacedDirectory", voters), false, "not a voter");
  assert.equal(refusals.refuse("n3", "replacedDirectory", voters), true);
});

test("a node that was accepted stops only if a majority says that it was removed", () => {
  const voters = new Set(["n2", "n3"]);
  const refusals = new Refusals();
  refusals.accept("n2");
  refusals.refuse("n2", "unknownNode", voters);
  assert.equal(refusals.refuse("n3", "unknownNode", voters), false);
  assert.equal(refusals.refuse("n3", "removedNode", voters), false);
  refusals.accept("n3");
  assert.equal(refusals.refuse("n2", "removedNode", voters), false, "n3 has accepted it again");
  assert.equal(refusals.refuse("n3", "removedNode", voters), true);
});

test("strangers at the addresses of all other members do not stop a node", () => {
  const voters = new Set(["n2", "n3"]);
  const refusals = new Refusals();
  assert.equal(refusals.refuse("n2", "wrongNode", voters), false);
  assert.equal(refusals.refuse("n3", "cluster", voters), false);
});

test("one rejection stops a node of a cluster that was replaced", () => {
  const refusals = new Refusals();
  refusals.accept("n2");
  assert.equal(refusals.refuse("n3", "replacedCluster", new Set(["n2", "n3"])), true);
});

/** A member at n3's address that rejects every other node as removed. */
function startFalseMember(cluster: string, refused: (node: string) => void): Transport {
  return new Transport({
    identity: { node: "n3", cluster, disk: freshDisk("false") },
    listen: ANY_PORT,
    peers: [],
    addressOf: () => undefined,
    known: new DisksInMemory(),
    settings: () => [],
    durablePosition: () => 0,
    departure: (node) => {
      refused(node);
      return "certain";
    },
    turn: new Turn(),
    frameBytes: 1000,
    onPeer: () => {},
    onRefused: () => {},
    warnings: new PeerWarnings(() => {}),
  });
}

test("healthy nodes continue if one member falsely reports that they were removed", async (t) => {
  const directory = await mkdtemp(path.join(tmpdir(), "quorate-refusals-"));
  t.after(() => rm(directory, { recursive: true }));
  const addresses = new Map(["n1", "n2", "n3"].map((name) => [name, ANY_PORT]));
  const fatal: unknown[] = [];
  const nodes = ["n1", "n2"].map((name) => {
    const dataDir = path.join(directory, name);
    const onFatal = (error: unknown): void => void fatal.push(error);
    const node = new Node({ name, members: addresses, listen: ANY_PORT, dataDir, onFatal });
    return { node, group: node.replicate({ id: 1, name: "journal", machine: new Journal() }) };
  });
  const refusals: string[] = [];
  const member = startFalseMember(nodes[0]!.node.clusterId, (node) => refusals.push(node));
  addresses.set("n3", await member.listen());
  for (const { node } of nodes) addresses.set(node.name, await node.start());
  while (new Set(refusals).size < 2) await new Promise((resolve) => setTimeout(resolve, 20));
  const results = await Promise.all(nodes.map(({ group }) => group.execute(new Uint8Array(1))));
  assert.deepEqual(
    results.toSorted((a, b) => a - b),
    [0, 1],
  );
  assert.deepEqual(fatal, []);
  await Promise.all(nodes.map(({ node }) => node.stop({ graceMs: 1 })));
  await member.close();
});
