import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { test } from "node:test";

import { needsMemberList } from "../members/member-list.ts";
import { saveCluster } from "../members/saved-cluster.ts";
import { nodeSettings } from "./node-settings.ts";

const VALIDATOR = `0x${"a".repeat(40)}`;
const CONSORTIUM = { services: "ethereum", chain: "bft", validators: VALIDATOR };

function settingsOf(flags: object) {
  return nodeSettings({ flags: { name: "n1", dataDir: "/no/such/directory", ...flags } });
}

test("a consortium's node and a follower run no member list, and other chains do", () => {
  const lists = [
    {},
    { chain: "proof-of-stake" },
    { chain: "proof-of-authority", peers: "n2.example:7504" },
    { chain: "proof-of-authority" },
    { validators: undefined },
  ].map((flags) => needsMemberList(settingsOf({ ...CONSORTIUM, ...flags })));
  assert.deepEqual(lists, [false, false, false, true, true]);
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
