/** What gRPC and JSON clients see at a member that has had no leader for some time. */

import assert from "node:assert/strict";
import { once } from "node:events";
import http2 from "node:http2";
import { test } from "node:test";

import { until } from "@quorate/testkit/wait";

import { bytesOf } from "../wire/binary.ts";
import { putRequestMessage } from "../wire/index.ts";
import { TestCluster } from "./harness.fixture.ts";

const NO_LEADER = { code: 14, details: "etcdserver: no leader" };

/** Sends a put without a gRPC library, which would hide a refused stream by retrying it. Returns how the call ended. */
function rawPut(session: http2.ClientHttp2Session): Promise<string> {
  const message = putRequestMessage.toBytes(putRequestMessage.create({ key: bytesOf("lost") }));
  const stream = session.request({
    ":method": "POST",
    ":path": "/etcdserverpb.KV/Put",
    "content-type": "application/grpc",
  });
  stream.end(Buffer.concat([Buffer.of(0, 0, 0, 0, message.length), message]));
  return new Promise((resolve) => {
    stream.on("response", (headers) => resolve(decodeURIComponent(String(headers["grpc-message"]))));
    stream.on("error", ({ message: text }) => resolve(text)).resume();
  });
}

test("a member that is cut off sends gRPC clients away, and still serves serializable reads", async (t) => {
  const options = { leaderlessMs: 300, requestTimeoutMs: 3000 };
  const cluster = await TestCluster.start(["n1", "n2", "n3"], options);
  t.after(() => cluster.close());
  const member = await cluster.leader();
  const url = `http://${member.address.host}:${member.address.port}`;
  await cluster.client(member).put("key", "value");
  const old = http2.connect(url);
  t.after(() => old.destroy());
  await once(old, "remoteSettings");
  const askedToLeave = once(old, "goaway");
  const others = [...cluster.members.values()].filter((each) => each !== member);
  for (const other of others) await cluster.stop(other);
  await askedToLeave;

  const client = cluster.client(member);
  assert.equal((await client.range("key", { serializable: true })).count, 1);
  await assert.rejects(client.range("key"), NO_LEADER);
  await assert.rejects(client.grant(10), NO_LEADER);
  await assert.rejects(client.put("lost", "value"), NO_LEADER);
  const session = http2.connect(url);
  t.after(() => session.destroy());
  assert.match(await rawPut(session), /REFUSED_STREAM/);
  assert.equal(await rawPut(session), NO_LEADER.details);
  const body = JSON.stringify({ key: btoa("key") });
  const ofJson = await fetch(`${url}/v3/kv/range`, { method: "POST", body });
  assert.match(await ofJson.text(), /request timed out/);
  const metrics = await member.node.metrics.registry.metrics();
  assert.match(metrics, /^etcd_server_read_indexes_failed_total 2$/m);
  assert.match(metrics, /^etcd_network_active_peers\{.*\} 0$/m);

  for (const { name } of others) await cluster.startMember(name);
  await until("the member serves again", () => client.put("key", "again"));
  assert.equal((await client.range("lost")).count, 0);
});
