import assert from "node:assert/strict";
import { on, once } from "node:events";
import { type IncomingMessage, request } from "node:http";
import { connect } from "node:http2";
import { text } from "node:stream/consumers";
import { after, before, test } from "node:test";

import { until } from "@quorate/testkit/wait";
import { type ClientOptions, WebSocket } from "ws";

import { type Member, TestCluster } from "./harness.fixture.ts";

let cluster: TestCluster;
let member: Member;
let address = "";

before(async () => {
  cluster = await TestCluster.start(["n1"]);
  member = await cluster.leader();
  address = `${member.address.host}:${member.address.port}`;
});

after(() => cluster.close());

const watchOf = (key: string): string => JSON.stringify({ create_request: { key: btoa(key) } });

async function webSocket(path: string, options: ClientOptions = {}, protocols: string[] = []) {
  const socket = new WebSocket(`ws://${address}/v3/${path}`, protocols, options);
  const messages = on(socket, "message");
  const closed = new Promise((resolve) => socket.once("close", resolve));
  await once(socket, "open");
  const ask = async (message?: string): Promise<string> => {
    if (message !== undefined) socket.send(message);
    return String((await messages.next()).value![0]);
  };
  return { socket, ask, closed };
}

test("a client that speaks only HTTP/2 gets pages and JSON, and may send requests on an open watch", async (t) => {
  const session = connect(`http://${address}`);
  t.after(() => session.destroy());
  const get = (path: string): Promise<string> => text(session.request({ ":path": path }));
  const post = (path: string) => session.request({ ":method": "POST", ":path": `/v3/${path}` });
  assert.equal(await get("/health"), '{"health":"true","reason":""}');
  assert.match(await get("/metrics"), /^etcd_server_health_success 1$/m);
  assert.equal(await get("/nope"), "404 page not found\n");

  const watch = post("watch").setEncoding("utf8");
  let lines = "";
  watch.on("data", (chunk: string) => (lines += chunk));
  watch.write(watchOf("other"));
  await until("the first watcher exists", () => lines.includes('"created"'));
  watch.write(watchOf("h2"));
  await until("the second watcher exists", () => lines.includes('"watch_id":"1"'));
  const value = btoa("x".repeat(1 << 20));
  assert.match(await text(post("kv/put").end(JSON.stringify({ key: btoa("h2"), value }))), /"revision"/);
  await until("the event has arrived", () => lines.includes(value));
  watch.close(8);
  await until("the watchers are removed", () => member.server.load.watchers === 0);
});

test("a request that offers an upgrade to HTTP/2 is answered in HTTP/1.1", async () => {
  const headers = { connection: "Upgrade, HTTP2-Settings", upgrade: "h2c", "http2-settings": "" };
  const sent = request(`http://${address}/v3/kv/put`, { method: "POST", headers });
  const [response] = (await once(sent.end('{"key":"YQ=="}'), "response")) as [IncomingMessage];
  assert.match(await text(response), /"revision"/);
});

test("over a WebSocket, watchers are created and cancelled, and end with the connection", async () => {
  const { socket, ask } = await webSocket("watch", { origin: `http://${address}` });
  assert.match(await ask(watchOf("first")), /^\{"result":.*"created":true\}\}$/);
  assert.match(await ask(watchOf("second")), /"watch_id":"1","created":true/);
  await cluster.client(member).put("second", "value");
  assert.match(await ask(), new RegExp(`"watch_id":"1".*"${btoa("value")}"`));
  assert.match(await ask('{"cancel_request":{"watch_id":1}}'), /"canceled":true/);
  socket.close();
  await until("the watchers are removed", () => member.server.load.watchers === 0);
});

test("a WebSocket closes with its call", async () => {
  const put = await webSocket("kv/put");
  assert.match(await put.ask('{"key":"YQ=="}'), /^\{"header":.*\}$/);
  assert.equal(await put.closed, 1000);
  const watch = await webSocket("watch");
  await watch.ask(watchOf("a"));
  assert.match(await watch.ask('{"create_request":7}'), /"grpc_code":3/);
  await watch.closed;
  assert.equal(member.server.load.watchers, 0);
  await assert.rejects(webSocket("nothing"), /404/);
});

test("a WebSocket of a web page is rejected", async () => {
  const rebound = { origin: "http://evil.example", headers: { host: "evil.example" } };
  for (const options of [{ origin: "http://evil.example" }, rebound]) {
    const { ask, closed } = await webSocket("watch", options);
    assert.match(await ask(), /"grpc_code":7/);
    await closed;
  }
});

test("a WebSocket needs a token while users are enabled, which may be its subprotocol", async () => {
  const post = async (path: string, body: object): Promise<Record<string, string>> => {
    const sent = { method: "POST", body: JSON.stringify(body) };
    return (await (await fetch(`http://${address}/v3/auth/${path}`, sent)).json()) as never;
  };
  const root = { name: "root", password: "secret" };
  await post("user/add", root);
  await post("user/grant", { user: "root", role: "root" });
  await post("enable", {});
  const { token = "" } = await post("authenticate", root);
  const answers = [
    await webSocket("kv/put"),
    await webSocket("kv/put", { headers: { authorization: token } }),
    await webSocket("kv/put", {}, ["Bearer", token]),
  ].map(async ({ ask }) => /user name is empty|revision/.exec(await ask('{"key":"YQ=="}'))?.[0]);
  assert.deepEqual(await Promise.all(answers), ["user name is empty", "revision", "revision"]);
});
