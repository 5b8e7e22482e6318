import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { connect } from "node:net";
import { after, before, test } from "node:test";

import { TestCluster } from "../harness.fixture.ts";

interface Snapshot {
  readonly result: { readonly blob: string };
}

let cluster: TestCluster;
let url = "";

before(async () => {
  cluster = await TestCluster.start(["n1", "n2", "n3"]);
  const { host, port } = (await cluster.follower()).address;
  url = `http://${host}:${port}/v3`;
});

after(() => cluster.close());

function base64(text: string): string {
  return Buffer.from(text).toString("base64");
}

async function post(path: string, body: unknown, headers: Record<string, string> = {}) {
  const text = typeof body === "string" ? body : JSON.stringify(body);
  const response = await fetch(`${url}/${path}`, { method: "POST", body: text, headers });
  return { status: response.status, body: (await response.json()) as never };
}

test("keys are written, compared and read in JSON", async () => {
  const { body: granted } = await post("lease/grant", { TTL: "60", ID: 0 });
  const { ID } = granted as { ID: string };
  assert.match(ID, /^\d+$/);
  const put = await post("kv/put", { key: base64("a"), value: base64("1"), lease: ID });
  assert.equal(put.status, 200);
  const txn = await post("kv/txn", {
    compare: [{ key: base64("a"), target: "VALUE", result: "EQUAL", value: base64("1") }],
    success: [{ request_put: { key: base64("a"), value: base64("2"), prev_kv: true } }],
  });
  const { succeeded, responses } = txn.body as {
    succeeded: boolean;
    responses: [{ response_put: { prev_kv: { value: string; lease: string } } }];
  };
  assert.equal(succeeded, true);
  assert.equal(responses[0].response_put.prev_kv.lease, ID);
  const range = await post("kv/range", { key: base64("a") });
  const { kvs, count, header } = range.body as {
    kvs: [{ value: string; version: string }];
    count: string;
    header: { revision: string; cluster_id: string };
  };
  assert.deepEqual([kvs[0].value, kvs[0].version, count], [base64("2"), "2", "1"]);
  assert.match(header.cluster_id, /^\d+$/);
  const kept = await post("lease/keepalive", { ID });
  assert.deepEqual((kept.body as { result: { TTL: string } }).result.TTL, "60");
});

test("an id keeps all its digits as a number, and digits within a text stay there", async () => {
  const id = "9007199254740993";
  const { body } = await post("lease/grant", `{"note": "a\\" ${id}", "TTL": 6e1, "ID": ${id}}`);
  const { ID, TTL } = body as { ID: string; TTL: string };
  assert.deepEqual([ID, TTL], [id, "60"]);
  assert.equal((await post("lease/revoke", `{"ID":${id}}`)).status, 200);
});

test("a snapshot is sent in lines, the last one with the checksum", async () => {
  await post("kv/put", { key: base64("large"), value: base64("x".repeat(1_400_000)) });
  const response = await fetch(`${url}/maintenance/snapshot`, { method: "POST" });
  const blobs = (await response.text())
    .trim()
    .split("\n")
    .map((line) => Buffer.from((JSON.parse(line) as Snapshot).result.blob, "base64"));
  const checksum = blobs.pop();
  const database = Buffer.concat(blobs);
  assert.ok(database.length > 1_400_000);
  assert.deepEqual(createHash("sha256").update(database).digest(), checksum);
});

test("a watch sends one JSON object per line until the client disconnects", async () => {
  const stop = new AbortController();
  const body = JSON.stringify({ create_request: { key: base64("watched") } });
  const response = await fetch(`${url}/watch`, { method: "POST", body, signal: stop.signal });
  const lines: unknown[] = [];
  let text = "";
  for await (const chunk of response.body as unknown as AsyncIterable<Uint8Array>) {
    text += Buffer.from(chunk).toString();
    while (text.includes("\n")) {
      lines.push(JSON.parse(text.slice(0, text.indexOf("\n"))));
      text = text.slice(text.indexOf("\n") + 1);
      if (lines.length === 1) await post("kv/put", { key: base64("watched"), value: base64("x") });
    }
    if (lines.length === 2) break;
  }
  stop.abort();
  const [created, changed] = lines as [
    { result: { created: boolean } },
    { result: { events: [{ kv: { key: string } }] } },
  ];
  assert.equal(created.result.created, true);
  assert.equal(changed.result.events[0].kv.key, base64("watched"));
});

test("the body of a stream may contain several requests", async () => {
  await post("lease/grant", { TTL: 60, ID: 1 });
  await post("lease/grant", { TTL: 70, ID: 2 });
  const body = String.raw`{"ID":1,"note":"}\"{\\"}{"ID":2} {"ID":3}` + "\n";
  const renewed = await fetch(`${url}/lease/keepalive`, { method: "POST", body });
  const ttls = (await renewed.text())
    .trim()
    .split("\n")
    .map((line) => (JSON.parse(line) as { result: { TTL?: string } }).result.TTL);
  assert.deepEqual(ttls, ["60", "70", undefined]);

  const create = JSON.stringify({ create_request: { key: base64("several") } });
  const requests = `${create}\n${create}\n{"cancel_request":{"watch_id":1}}`;
  const watched = await fetch(`${url}/watch`, { method: "POST", body: requests });
  let text = "";
  for await (const chunk of watched.body as unknown as AsyncIterable<Uint8Array>) {
    text += Buffer.from(chunk).toString();
    if (text.includes("canceled")) break;
  }
  assert.match(text, /"created".*\n.*"watch_id":"1","created".*\n.*"watch_id":"1","canceled"/);

  assert.equal((await post("lease/keepalive", '{"ID":')).status, 400);
  for (const bad of ['{"ID":1}{"ID":', '{"ID":1},{"ID":2}']) {
    const response = await fetch(`${url}/lease/keepalive`, { method: "POST", body: bad });
    assert.match(await response.text(), /\{"error":\{"grpc_code":3,.*\n$/);
  }
});

test("a stream may have any number of requests", async () => {
  const body = '{"ID":1}'.repeat(2500);
  const response = await fetch(`${url}/lease/keepalive`, { method: "POST", body });
  assert.equal((await response.text()).match(/"TTL":"60"/g)?.length, 2500);
});

test("errors have the same HTTP statuses and JSON fields as in etcd's gateway", async () => {
  const missing = await post("lease/revoke", { ID: "77" });
  const text = "etcdserver: requested lease not found";
  assert.deepEqual(missing, { status: 404, body: { error: text, message: text, code: 5 } });
  assert.equal((await post("kv/put", {})).status, 400);
  assert.equal((await post("kv/put", "{")).status, 400);
  assert.equal((await post("kv/range", { key: 7 })).status, 400);
  assert.equal((await post("kv/put", { value: "x".repeat(5 << 20) })).status, 400);
  const user = { name: "root", password: "pw" };
  assert.equal((await post("auth/authenticate", user)).status, 400);
  assert.equal((await post("kv/range", {}, { origin: "http://evil.example" })).status, 403);
  assert.equal((await fetch(`${url}/kv/nothing`, { method: "POST" })).status, 404);
});

test("deep and wide JSON is rejected before it is converted, and the member continues", async () => {
  const nested = (open: string, close: string, depth: number): string => {
    return `${open.repeat(depth)}{}${close.repeat(depth)}`;
  };
  const many = /a request may contain at most 50000 JSON values: split it/;
  const bodies = [
    ["kv/txn", nested('{"success":[{"request_txn":', "}]}", 1000), /maximum recursion depth/],
    ["kv/range", `{"key":${nested("[", "]", 40_000)}}`, /cannot decode field etcdserverpb.RangeRequest.key from JSON/],
    ["kv/range", `{"key":${nested("[", "]", 200_000)}}`, many],
    ["kv/range", nested('{"a":', "}", 200_000), many],
    ["kv/txn", `{"compare":[${"{},".repeat(200_000)}{}]}`, many],
    ["watch", `{"create_request":{"filters":[${"0,".repeat(200_000)}0]}}`, many],
  ] as const;
  for (const [path, text, expected] of bodies) {
    const { status, body } = await post(path, text);
    assert.equal(status, 400);
    assert.match(JSON.stringify(body), expected);
  }
  // Brackets and commas inside a string must not be counted as JSON values.
  const comment = '\\"{[,'.repeat(100_000);
  assert.equal((await post("kv/put", { key: base64("after"), comment })).status, 200);
});

test("calls are counted like those over gRPC, unless their JSON is invalid", async () => {
  const countsOf = async (method: string): Promise<Readonly<Record<string, number>>> => {
    const text = await (await fetch(new URL("/metrics", url))).text();
    const series = new RegExp(
      `^grpc_server_\\w+_total{(?:grpc_code="(\\w+)",)?grpc_method="${method}".*} (\\d+)$`,
      "gm",
    );
    const pairs = Array.from(text.matchAll(series), ([, code = "started", count]) => {
      return [code, Number(count)] as const;
    });
    return Object.fromEntries(pairs);
  };
  for (const body of [{ key: base64("absent") }, {}, "{"]) await post("kv/deleterange", body);
  assert.deepEqual(await countsOf("DeleteRange"), { started: 2, OK: 1, InvalidArgument: 1 });

  const body = JSON.stringify({ name: base64("election") });
  const client = new AbortController();
  const observed = fetch(`${url}/election/observe`, { method: "POST", body, signal: client.signal });
  while (!("started" in (await countsOf("Observe"))));
  client.abort();
  await assert.rejects(observed, { name: "AbortError" });
  while (!("Canceled" in (await countsOf("Observe"))));
  assert.deepEqual(await countsOf("Observe"), { started: 1, Canceled: 1 });
});

test("beyond --max-concurrent-streams, a call waits until another has ended", async (t) => {
  const narrow = await TestCluster.start(["n1"], { maxConcurrentStreams: 1 });
  t.after(() => narrow.close());
  const { address, store } = await narrow.leader();
  const call = (path: string, body: object, signal: AbortSignal | null) => {
    const request = { method: "POST", body: JSON.stringify(body), signal };
    return fetch(`http://${address.host}:${address.port}/v3/${path}`, request);
  };
  const key = base64("a");
  const watcher = new AbortController();
  await call("watch", { create_request: { key } }, watcher.signal);
  await assert.rejects(call("kv/put", { key }, AbortSignal.timeout(100)), { name: "TimeoutError" });
  const waiting = call("kv/range", { key }, null);
  assert.equal(store.revision, 1);
  watcher.abort();
  assert.equal((await waiting).status, 200);
  assert.equal((await call("kv/range", { key }, null)).status, 200);
});

test("a large answer has a length and a large message of a stream is one chunk", async () => {
  const value = base64("v".repeat(20_000));
  const keys = Array.from({ length: 100 }, (_, index) => base64(`large/${index}`));
  const { body } = await post("kv/txn", { success: keys.map((key) => ({ request_put: { key, value } })).slice(0, 50) });
  await post("kv/txn", { success: keys.map((key) => ({ request_put: { key, value } })).slice(50) });
  const range = { key: base64("large/"), range_end: base64("large0") };
  const answer = await fetch(`${url}/kv/range`, { method: "POST", body: JSON.stringify(range) });
  const text = await answer.text();
  assert.equal(answer.headers.get("content-length"), String(text.length));
  assert.equal((JSON.parse(text) as { kvs: unknown[] }).kvs.length, 100);

  const { revision } = (body as { header: { revision: string } }).header;
  const request = JSON.stringify({ create_request: { ...range, start_revision: revision } });
  const socket = connect(Number(new URL(url).port), new URL(url).hostname).setEncoding("latin1");
  socket.write(`POST /v3/watch HTTP/1.1\r\nHost: a\r\nContent-Length: ${request.length}\r\n\r\n${request}`);
  let input = "";
  for await (const piece of socket) if ((input += String(piece)).includes("]}}\n\r\n")) break;
  const chunk = input.split("\r\n").find((line) => line.includes('"events"'))!;
  assert.ok((JSON.parse(chunk) as { result: { events: unknown[] } }).result.events.length >= 50);
});
