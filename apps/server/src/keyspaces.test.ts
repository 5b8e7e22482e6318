import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";

import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";

import { RunningNode } from "./running-node.ts";
import { nodeSettings } from "./settings/node-settings.ts";

test("a key space has the limits of etcd, but neither its key for tokens nor its rights", async (t) => {
  const key = path.join(temporaryDirectory(t), "key");
  fs.writeFileSync(key, "k".repeat(32));
  const flags = {
    name: "n1",
    dataDir: temporaryDirectory(t),
    portBase: 0,
    logLevel: "silent",
    services: "transactions",
    keyspaces: "a",
    maxTxnOps: 1,
    maxRequestBytes: 1024,
    quotaBytes: 2_000_000,
    etcdClientsAreOperators: true,
    authToken: `jwt,sign-method=HS256,priv-key=${key}`,
  };
  const node = new RunningNode({ settings: nodeSettings({ flags }), onFatal: assert.ifError });
  atEnd(t, () => node.stop());
  const url = `http://${(await node.start())["keyspace-a"]}`;
  const call = async (method: string, body: object): Promise<string> => {
    return (await fetch(`${url}/v3/${method}`, { method: "POST", body: JSON.stringify(body) })).text();
  };
  const read = { request_range: { key: "YQ==" } };
  assert.match(await call("kv/txn", { success: [read, read] }), /too many operations/);
  assert.match(await call("kv/put", { key: "YQ==", value: "A".repeat(2000) }), /too large/);
  assert.match(await (await fetch(`${url}/metrics`)).text(), /quota_backend_bytes 2000000$/m);

  assert.match(await call("cluster/member/remove", { ID: "1" }), /operator token/);
  const root = { name: "root", password: "secret" };
  await call("auth/user/add", root);
  await call("auth/user/grant", { user: "root", role: "root" });
  await call("auth/enable", {});
  // A JSON Web Token begins with {"alg or {"typ.
  assert.match(await call("auth/authenticate", root), /"token":"(?!eyJhbGc|eyJ0eXA)/);
});
