/** Requests and responses that are much larger than usual, on three processes. */

import assert from "node:assert/strict";
import { once } from "node:events";
import http2 from "node:http2";
import { test } from "node:test";

import { Etcd3, type IRequestOp } from "etcd3";

import { type Cluster, withCluster } from "@quorate/testkit/cluster";

/** A gRPC message with a RangeRequest from `k` to `l`. */
const LIST = Buffer.from("\0\0\0\0\x06\x0A\x01k\x12\x01l", "latin1");

/** Lists all keys that begin with `k` on a new connection. Returns the length of the response, which is not decoded. */
async function listBytes(endpoint: string): Promise<number> {
  const session = http2.connect(`http://${endpoint}`, { settings: { initialWindowSize: 1 << 24 } });
  try {
    await once(session, "connect");
    session.setLocalWindowSize(1 << 24);
    const call = session.request({
      ":method": "POST",
      ":path": "/etcdserverpb.KV/Range",
      "content-type": "application/grpc",
      te: "trailers",
    });
    call.end(LIST);
    let bytes = 0;
    call.on("data", (chunk: Buffer) => (bytes += chunk.length));
    await once(call, "end");
    return bytes;
  } finally {
    session.destroy();
  }
}

function puts(prefix: string, count: number, value: Buffer): IRequestOp[] {
  return Array.from({ length: count }, (_, i) => {
    return { request_put: { key: Buffer.from(`${prefix}/${i}`), value } };
  });
}

async function terms(cluster: Cluster): Promise<readonly number[]> {
  const statuses = await Promise.all(cluster.names.map((name) => cluster.status(name)));
  return statuses.map(({ group }) => group.term);
}

test("concurrent lists of 60 MB from all members cause no election, and puts continue", () =>
  // Set the election timeout far above the pauses that a busy machine causes.
  withCluster({ services: "etcd", flags: ["--election-ms", "2000"] }, async (cluster) => {
    const leader = await cluster.leader();
    const client = new Etcd3({ hosts: `http://${cluster.etcd(leader)}` });
    try {
      const value = Buffer.alloc(1000);
      for (let i = 0; i < 470; i++) await client.kv.txn({ success: puts(`k${i}`, 128, value) });
      await cluster.caughtUp(...cluster.names);
      const before = await terms(cluster);
      const members = [leader, leader, leader, ...cluster.names];
      const over = new AbortController();
      const lists = Promise.all(members.map((name) => listBytes(cluster.etcd(name))));
      const ended = lists.finally(() => over.abort());
      while (!over.signal.aborted) await client.put("small").value("1");
      for (const bytes of await ended) assert.ok(bytes > 470 * 128 * 1000, `${bytes} bytes`);
      assert.deepEqual(await terms(cluster), before);
    } finally {
      client.close();
    }
  }));

test("raised limits admit longer transactions and larger requests, and no more", () => {
  const flags = ["--max-txn-ops", "200", "--max-request-bytes", "18000000", "--election-ms", "5000"];
  return withCluster({ services: "etcd", flags }, async (cluster) => {
    const [first, second] = cluster.others(await cluster.leader());
    const writer = new Etcd3({ hosts: `http://${cluster.etcd(first!)}` });
    const grpcOptions = { "grpc.max_receive_message_length": -1 };
    const reader = new Etcd3({ hosts: `http://${cluster.etcd(second!)}`, grpcOptions });
    const transact = (count: number): Promise<unknown> => {
      return writer.kv.txn({ success: puts(`of-${count}`, count, Buffer.from("v")) });
    };
    try {
      for (const count of [129, 200]) {
        await transact(count);
        assert.equal(await reader.getAll().prefix(`of-${count}/`).count(), count);
      }
      await assert.rejects(transact(201), /too many operations in txn request/);
      const value = Buffer.alloc(17_900_000, "x");
      await writer.put("large").value(value);
      assert.ok((await reader.get("large").buffer())?.equals(value));
      const larger = writer.put("larger").value(Buffer.alloc(18_000_000));
      await assert.rejects(larger.exec(), /request is too large/);
    } finally {
      writer.close();
      reader.close();
    }
  });
});
