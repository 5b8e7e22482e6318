/**
 * Tests gRPC reflection with grpcurl. It is given no .proto files, so it relies on the server's descriptions, and it
 * checks them strictly.
 */

import assert from "node:assert/strict";
import { test } from "node:test";

import { withCluster } from "@quorate/testkit/cluster";
import { peerFile } from "@quorate/testkit/peers/installed";
import { run } from "@quorate/testkit/programs";

async function grpcurl(...args: readonly string[]): Promise<string> {
  const { status, stdout, stderr } = await run(peerFile("grpcurl", "env/bin/grpcurl"), ["-plaintext", ...args]);
  assert.equal(status, 0, stderr);
  return stdout;
}

test("grpcurl describes every service, and calls methods", () =>
  withCluster({}, async (cluster) => {
    const endpoint = cluster.etcd(await cluster.leader());
    const services = (await grpcurl(endpoint, "list")).trim().split("\n");
    assert.ok(services.includes("etcdserverpb.KV"));
    for (const service of services) {
      assert.match(await grpcurl(endpoint, "describe", service), /is a service/);
    }
    const call = async (method: string, request: object): Promise<unknown> =>
      JSON.parse(await grpcurl("-d", JSON.stringify(request), endpoint, method));
    const key = btoa("key");
    const compare = [{ key, target: "VERSION", result: "EQUAL", version: 0 }];
    const success = [{ request_put: { key, value: btoa("value") } }];
    await call("etcdserverpb.KV/Txn", { compare, success });
    const { kvs } = (await call("etcdserverpb.KV/Range", { key })) as { kvs: [{ value: string }] };
    assert.equal(atob(kvs[0].value), "value");
    assert.deepEqual(await call("grpc.health.v1.Health/Check", {}), { status: "SERVING" });
  }));
