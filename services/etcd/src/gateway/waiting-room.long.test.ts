/** What gRPC and JSON clients see at a member that has just started, or has had no leader for some time. */

import assert from "node:assert/strict";
import { once } from "node:events";
import http2 from "node:http2";
import { test, type TestContext } from "node:test";

import { until } from "@quorate/testkit/wait";

import { bytesOf } from "../wire/binary.ts";
import { METHODS } from "../wire/methods.ts";
import { type Member, TestCluster } from "./harness.fixture.ts";

const NO_LEADER = "14 etcdserver: no leader";
const PATIENT = { "grpc-timeout": "1H" };
const GO = { ...PATIENT, "client-api-version": "3.5.0" };
const key = bytesOf("key");
const range = METHODS.range.request.create({ key, serializable: true });
const REQUESTS = {
  Put: METHODS.put.request.toBytes(METHODS.put.request.create({ key })),
  Range: METHODS.range.request.toBytes(range),
  Txn: METHODS.txn.request.toBytes(
    METHODS.txn.request.create({ success: [{ request: { type: "requestRange", value: range } }] }),
  ),
};

function urlOf({ address }: Member): string {
  return `http://${address.host}:${address.port}`;
}

/** A connection without a gRPC library, which would hide a GOAWAY by connecting again. */
class Connection {
  isReady = false;
  wasAskedToLeave = false;
  readonly ready: Promise<unknown>;
  readonly closed: Promise<unknown>;
  private readonly session: http2.ClientHttp2Session;

  constructor(t: TestContext, member: Member) {
    const session = http2.connect(urlOf(member)).on("error", () => {});
    t.after(() => session.destroy());
    this.session = session;
    this.ready = new Promise((resolve) => session.once("remoteSettings", resolve)).then(() => (this.isReady = true));
    session.once("goaway", () => (this.wasAskedToLeave = true));
    this.closed = new Promise((resolve) => session.once("close", resolve));
  }

  /** Resolves to "ok", the status code and message, or the error of the stream. */
  async call(method: keyof typeof REQUESTS, metadata = {}): Promise<string> {
    const message = REQUESTS[method];
    const path = `/etcdserverpb.KV/${method}`;
    const stream = this.session.request({
      ":method": "POST",
      ":path": path,
      "content-type": "application/grpc",
      ...metadata,
    });
    stream.end(Buffer.concat([Buffer.of(0, 0, 0, 0, message.length), message])).resume();
    const answered = once(stream, "response") as Promise<[http2.IncomingHttpHeaders]>;
    return answered.then(([headers]) => {
      const { "grpc-status": code, "grpc-message": text } = headers;
      return code === undefined ? "ok" : `${String(code)} ${decodeURIComponent(String(text))}`;
    }, String);
  }
}

async function start(t: TestContext, requestTimeoutMs: number) {
  const cluster = await TestCluster.start(["n1", "n2", "n3"], { leaderlessMs: 300, requestTimeoutMs });
  t.after(() => cluster.close());
  const member = await cluster.leader();
  const others = [...cluster.members.values()].filter((each) => each !== member);
  const stopOthers = async (): Promise<void> => {
    await Promise.all(others.map((other) => cluster.stop(other)));
    await until("the member is cut off", () => member.group.isCutOff);
  };
  const startOthers = () => Promise.all(others.map(({ name }) => cluster.startMember(name)));
  return { cluster, member, stopOthers, startOthers };
}

test("a write waits out a loss of quorum beyond the request timeout, while serializable reads on its connection are answered", async (t) => {
  const { cluster, member, stopOthers, startOthers } = await start(t, 2000);
  const client = new Connection(t, member);
  await until("a write succeeds", async () => (await client.call("Put")) === "ok");
  const { version } = (await cluster.client(member).range("key")).kvs[0]!;
  await stopOthers();

  const patient = client.call("Put", PATIENT);
  assert.deepEqual([await client.call("Range"), await client.call("Txn")], ["ok", "ok"]);
  assert.equal(await new Connection(t, member).call("Range"), "ok");
  assert.equal(await client.call("Put", { hasleader: "true" }), NO_LEADER);
  assert.deepEqual(await Promise.all([client.call("Put"), client.call("Put", GO)]), [
    "14 etcdserver: request timed out",
    "4 etcdserver: request timed out",
  ]);

  await startOthers();
  assert.equal(await patient, "ok");
  // The Go client repeats its write, so the first attempt must have had no effect.
  assert.equal((await cluster.client(member).range("key")).kvs[0]!.version, version + 1);
  assert.equal(client.wasAskedToLeave, false);
});

test("a member that stops ends the calls that wait for a quorum", async (t) => {
  const { cluster, member, stopOthers } = await start(t, 60_000);
  const client = new Connection(t, member);
  await client.call("Put");
  await stopOthers();
  const waiting = client.call("Put", PATIENT);
  await client.call("Range");
  await cluster.stop(member);
  assert.equal(await waiting, "14 etcdserver: server stopped");
});

test("a member that starts without a majority passes the liveness probe, but completes no HTTP/2 handshake", async (t) => {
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
  await new Connection(t, member).call("Put");
  await stopOthers();
  const response = await fetch(`${urlOf(member)}/v3/kv/range`, {
    method: "POST",
    body: JSON.stringify({ key: btoa("key") }),
  });
  assert.match(await response.text(), /request timed out/);
  assert.match(await member.node.metrics.registry.metrics(), /^etcd_network_active_peers\{.*\} 0$/m);
});
