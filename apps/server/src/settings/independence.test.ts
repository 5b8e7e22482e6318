import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { test } from "node:test";

import { saveCluster } from "../members/saved-cluster.ts";
import { isLocalChain } from "./independence.ts";
import { nodeSettings } from "./node-settings.ts";

const VALIDATOR = `0x${"a".repeat(40)}`;
const CONSORTIUM = { services: "ethereum", chain: "bft", validators: VALIDATOR };

function settingsOf(flags: object) {
  return nodeSettings({ flags: { name: "n1", dataDir: "/no/such/directory", ...flags } });
}

test("under every engine a node is independent, and a development chain is not", () => {
  const chains = ["bft", "proof-of-stake", "proof-of-authority", "proof-of-work", undefined, "dev"];
  const independent = chains.map((chain) => settingsOf({ ...CONSORTIUM, chain }).independence !== undefined);
  assert.deepEqual(independent, [true, true, true, true, true, false]);
});

test("a cluster of several members refuses to run a chain, instead of starting one for development on each", () => {
  const cluster = "n1=127.0.0.1:7501,n2=127.0.0.1:7521";
  assert.throws(() => settingsOf({ services: "etcd,ethereum", cluster }), /give it nodes of its own/);
});

test("validators are generated for a local chain only if it needs some and has none", () => {
  const isLocal = (flags: Readonly<Record<string, string>>, nodes: number) =>
    isLocalChain(["ethereum"], { flags }, nodes);
  assert.deepEqual([isLocal({}, 3), isLocal({ chain: "bft" }, 1)], [true, true]);
  assert.deepEqual(
    [isLocal({}, 1), isLocal({ chain: "dev" }, 3), isLocal({ validators: VALIDATOR }, 3)],
    [false, false, false],
  );
  assert.ok(!isLocalChain(["etcd", "ethereum"], { flags: {} }, 3));
});

test("a consortium's node refuses other services and the settings of a member", () => {
  for (const [flags, expected] of [
    [{ services: "etcd,ethereum" }, /belongs to no cluster: remove etcd from --services/],
    [{ cluster: "n1=127.0.0.1:7501" }, /remove --cluster, and list the other nodes in --peers/],
    [{ join: "127.0.0.1:7521" }, /remove --join/],
    [{ rejoin: true }, /remove --rejoin/],
    [{ peerPort: 7000 }, /remove --peer-port/],
    [{ peerCertFile: "peer.pem" }, /remove --peer-cert-file/],
  ] as const) {
    assert.throws(() => settingsOf({ ...CONSORTIUM, ...flags }), expected);
  }
});

test("a malformed or repeated entry of --peers is refused", () => {
  for (const peers of ["a", "a:0", "a:65536", "0x12@a:1", "unix:/socket", `a:1,${VALIDATOR}@a:1`]) {
    assert.throws(() => settingsOf({ ...CONSORTIUM, peers }), /--peers/);
  }
});

test("a consortium's node takes a directory that was restored for it alone, also if it listens on all addresses", (t) => {
  const dataDir = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-independent-"));
  t.after(() => fs.rmSync(dataDir, { recursive: true }));
  const restoredFor = (...names: readonly string[]) => {
    const members = names.map((name) => ({ name, host: "127.0.0.1", port: 0 }));
    saveCluster(dataDir, {
      clusterToken: "t",
      founders: members.map(({ name }) => name),
      members,
      services: ["ethereum"],
      consensus: new Map(),
    });
    return settingsOf({ ...CONSORTIUM, dataDir, host: "0.0.0.0", insecure: true });
  };
  assert.equal(restoredFor("n1").cluster.length, 1);
  assert.throws(() => restoredFor("n1", "n2"), /restore the backup without --cluster/);
});
