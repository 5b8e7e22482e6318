/** Checks that each launcher of a third-party server starts the version that it claims to. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { withServers } from "../servers.ts";
import { Ensemble } from "../zookeeper-ensemble.ts";
import { EtcdCluster } from "./etcd.ts";
import { EthereumPeer } from "./ethereum.ts";

test("etcd 3.5 starts", async () => {
  await withServers(await EtcdCluster.start(), async (etcd) => {
    const response = await fetch(`http://${etcd.endpoint(await etcd.leader())}/version`);
    assert.match(await response.text(), /"etcdserver":"3\.5\./);
  });
});

test("Apache ZooKeeper 3.9 starts", () =>
  withServers(new Ensemble({ apache: "3.9", size: 1 }), async (server) => {
    await server.start();
    assert.match(await server.word(1, "srvr"), /version: 3\.9\./);
  }));

for (const name of ["anvil", "hardhat"] as const) {
  test(`${name} starts`, async () => {
    await withServers(await EthereumPeer[name](), async ({ url }) => {
      const body = JSON.stringify({ jsonrpc: "2.0", id: 1, method: "web3_clientVersion", params: [] });
      const headers = { "Content-Type": "application/json" };
      const response = await fetch(url, { method: "POST", headers, body });
      assert.match(await response.text(), new RegExp(name, "i"));
    });
  });
}
