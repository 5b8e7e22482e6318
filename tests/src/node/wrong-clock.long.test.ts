/** One of three members has a wrong clock. */

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { type Cluster, NAMES, type NodeName, withCluster } from "@quorate/testkit/cluster";
import { quorate } from "@quorate/testkit/node-process";
import { until } from "@quorate/testkit/wait";
import { RawClient } from "../../../services/zookeeper/dist/gateway/server.fixture.js";
import { create } from "../../../services/zookeeper/dist/state/requests.fixture.js";

const HOUR_MS = 3_600_000;
const EXISTS = 3;

async function post(address: string, path: string, body: object, token = ""): Promise<Response> {
  const headers = { "content-type": "application/json", ...(token && { authorization: token }) };
  return fetch(`http://${address}${path}`, { method: "POST", headers, body: JSON.stringify(body) });
}

/** Creates a znode through a member, and returns by how many milliseconds its `ctime` is ahead of the real time. */
async function ctimeAheadMs(t: TestContext, cluster: Cluster, name: NodeName): Promise<number> {
  const client = await until(() => RawClient.connect(t, cluster.base(name) + 3, cluster));
  const { op, record } = create(`/${name}`);
  assert.equal((await client.request(op, record)).code, 0);
  const { body } = await client.request(EXISTS, (out) => {
    out.text(`/${name}`);
    out.boolean(false);
  });
  body.offset += 16;
  return body.long() - Date.now();
}

test("a member that starts with a wrong clock is reported, and affects neither the cluster time nor the validity of tokens", (t) => {
  const prepare = (cluster: Cluster): void => cluster.setClock("n3", HOUR_MS);
  const flags = ["--etcd-clients-are-operators"];
  return withCluster({ services: "etcd,zookeeper", flags, prepare }, async (cluster) => {
    for (const name of ["n3", "n1"] as const) {
      const aheadMs = await ctimeAheadMs(t, cluster, name);
      assert.ok(Math.abs(aheadMs) < HOUR_MS / 10, `${aheadMs} ms ahead through ${name}`);
    }

    const root = { name: "root", password: "secret" };
    await post(cluster.etcd("n1"), "/v3/auth/user/add", root);
    await post(cluster.etcd("n1"), "/v3/auth/role/add", { name: "root" });
    await post(cluster.etcd("n1"), "/v3/auth/user/grant", { user: "root", role: "root" });
    assert.equal((await post(cluster.etcd("n1"), "/v3/auth/enable", {})).status, 200);
    for (const [from, to] of [["n1", "n3"] as const, ["n3", "n1"] as const]) {
      const login = await post(cluster.etcd(from), "/v3/auth/authenticate", root);
      const { token } = (await login.json()) as { readonly token: string };
      const put = await post(cluster.etcd(to), "/v3/kv/put", { key: "aw==" }, token);
      assert.equal(put.status, 200, `${to} accepts a token of ${from}`);
    }

    const warning = /the clock of n3 is 3[56]\d\d\.\d s ahead of the others/;
    await until(() => NAMES.every((name) => warning.test(cluster.log(name))));
    const { stdout } = await quorate("status", ...cluster.endpointsFor("status"));
    assert.match(stdout, /^the clock of n3 is (1 h 0 min|59 min \d+ s) ahead of the others$/m);
    const metrics = await (await fetch(`http://${cluster.http("n1")}/metrics`)).text();
    assert.match(metrics, /^quorate_clock_offset_seconds\{member="n3"\} 3[56]\d\d/m);
    cluster.setClock("n3", 0);
    await until(() => cluster.log("n1").includes("the clock of n3 agrees with the others again"));
  });
});
