/** What gRPC and JSON clients see at a member that has just started, or has had no leader for some time. */

import assert from "node:assert/strict";
import { once } from "node:events";
import http2 from "node:http2";
import { test, type TestContext } from "node:test";

import { until } from "@quorate/testkit/wait";

import { bytesOf } from "../wire/binary.ts";
import { putRequestMessage, rangeRequestMessage, txnRequestMessage } from "../wire/index.ts";
import { type Member, TestCluster } from "./harness.fixture.ts";

const NO_LEADER = "etcdserver: no leader";
const SOON = { "grpc-timeout": "3S" };
const key = bytesOf("key");
const range = rangeRequestMessage.create({ key, serializable: true });
const REQUESTS = {
  LeaseKeepAlive: new Uint8Array(),
  Put: putRequestMessage.toBytes(putRequestMessage.create({ key })),
  Range: rangeRequestMessage.toBytes(range),
  Txn: txnRequestMessage.toBytes(
    txnRequestMessage.create({ success: [{ request: { type: "requestRange", value: range } }] }),
  ),
};

function urlOf({ address }: Member): string {
  return `http://${address.host}:${address.port}`;
}

/** A connection without a gRPC library, which would hide a call that was turned away by repeating it. */
class Connection {
  isReady = false;
  readonly ready: Promise<unknown>;
  readonly goaway: Promise<unknown>;
  readonly closed: Promise<unknown>;
  private readonly session: http2.ClientHttp2Session;

  constructor(t: TestContext, member: Member) {
    const session = http2.connect(urlOf(member)).on("error", () => {});
    t.after(() => session.destroy());
    this.session = session;
    this.ready = new Promise((resolve) => session.once("remoteSettings", resolve)).then(() => (this.isReady = true));
    this.goaway = new Promise((resolve) => session.once("goaway", resolve));
    this.closed = new Promise((resolve) => session.once("close", resolve));
  }

  /** Resolves to "ok", the status message, or the error of the stream. */
  async call(method: keyof typeof REQUESTS, metadata = {}): Promise<string> {
    const message = REQUESTS[method];
    const path = `/etcdserverpb.${method === "LeaseKeepAlive" ? "Lease" : "KV"}/${method}`;
    const stream = this.session.request({
      ":method": "POST",
      ":path": path,
      "content-type": "application/grpc",
      ...metadata,
    });
    stream.end(Buffer.concat([Buffer.of(0, 0, 0, 0, message.length), message])).resume();
    const answered = once(stream, "response") as Promise<[http2.IncomingHttpHeaders]>;
    return answered.then(([headers]) => decodeURIComponent(String(headers["grpc-message"] ?? "ok")), String);
  }
}

async function start(t: TestContext, requestTimeoutMs: number) {
  const cluster = await TestCluster.start(["n1", "n2", "n3"], { leaderlessMs: 300, requestTimeoutMs });
  t.after(() => cluster.close());
  const member = await cluster.leader();
  const others = [...cluster.members.values()].filter((each) => each !== member);
  const stopOthers = () => Promise.all(others.map((other) => cluster.stop(other)));
  const startOthers = () => Promise.all(others.map(({ name }) => cluster.startMember(name)));
  return { cluster, member, stopOthers, startOthers };
}

test("a member that is cut off serves the calls that need no quorum, and sends the other clients away", async (t) => {
  const { cluster, member, stopOthers, startOthers } = await start(t, 60_000);
  const writer = new Connection(t, member);
  assert.equal(await writer.call("Put"), "ok");
  await stopOthers();
  await writer.goaway;
  await new Connection(t, member).goaway;

  const reader = new Connection(t, member);
  assert.deepEqual([await reader.call("Range"), await reader.call("Txn")], ["ok", "ok"]);
  await new Connection(t, member).goaway;
  assert.equal(await reader.call("Put", { hasleader: "true" }), NO_LEADER);
  // The read must not overtake the write, or the GOAWAY could no longer name the write as unprocessed.
  const calls = [
    reader.call("Put", SOON),
    reader.call("Range", SOON),
    new Connection(t, member).call("LeaseKeepAlive", SOON),
  ];
  for (const outcome of await Promise.all(calls)) assert.match(outcome, /REFUSED_STREAM/);

  await startOthers();
  assert.equal((await cluster.client(member).range("key")).kvs[0]!.version, 1);
});

test("a write of a gRPC library outlasts the loss of the quorum", async (t) => {
  const { cluster, member, stopOthers, startOthers } = await start(t, 60_000);
  const witness = new Connection(t, member);
  await witness.call("Put");
  await stopOthers();
  await witness.goaway;
  const written = cluster.client(member).put("key", "value");
  await until("the write has arrived", async () => {
    return /^grpc_server_started_total.*grpc_method="Put".* 2$/m.test(await member.node.metrics.registry.metrics());
  });
  await startOthers();
  await written;
});

test("a member that has started without a majority is live, but answers no handshake", async (t) => {
  const { cluster, member: stopped, stopOthers, startOthers } = await start(t, 500);
  await stopOthers();
  await cluster.stop(stopped);
  const member = await cluster.startMember(stopped.name);
  const early = new Connection(t, member);
  const statusOf = async (path: string) => (await fetch(urlOf(member) + path)).status;
  const paths = ["/livez", "/health?serializable=true", "/readyz", "/health"];
  assert.deepEqual(await Promise.all(paths.map(statusOf)), [200, 200, 503, 503]);
  assert.equal(early.isReady, false);
  await startOthers();
  await Promise.race([early.ready, early.closed]);
  assert.equal(early.isReady, true);
  await until("it serves", () => cluster.client(member).put("key", "value"));
});

test("a JSON request waits for its timeout at a member that is cut off, which Patroni relies on", async (t) => {
  const { member, stopOthers } = await start(t, 1000);
  const witness = new Connection(t, member);
  await witness.call("Put");
  await stopOthers();
  await witness.goaway;
  const response = await fetch(`${urlOf(member)}/v3/kv/range`, {
    method: "POST",
    body: JSON.stringify({ key: btoa("key") }),
  });
  assert.match(await response.text(), /request timed out/);
  assert.match(await member.node.metrics.registry.metrics(), /^etcd_network_active_peers\{.*\} 0$/m);
});
