/**
 * Checks that a node with a small heap either serves a request or refuses it, however many objects the request's bytes
 * stand for.
 */

import assert from "node:assert/strict";
import { once } from "node:events";
import { connect, type IncomingHttpHeaders } from "node:http2";
import { test, type TestContext } from "node:test";

import { type Cluster, withCluster } from "@quorate/testkit/cluster";
import * as Y from "yjs";

const HEAP_MB = 96;
const AT_ONCE = 4;

interface Shape {
  readonly route: readonly [method: string, query?: string];
  /** A count that the node must refuse. */
  readonly tooMany: number;
  /** Returns a body with this many elements. Those with other salts differ at both ends. */
  readonly body: (count: number, salt: number) => string | Uint8Array;
}

const list = <T>(length: number, make: (at: number) => T): T[] => Array.from({ length }, (_, at) => make(at));
const word = (at: number, salt: number): string => (at * 7 + salt).toString(36);

function json(tooMany: number, content: (count: number, salt: number) => unknown): Shape {
  return { route: ["PUT"], tooMany, body: (count, salt) => JSON.stringify({ root: content(count, salt) }) };
}

function update(route: Shape["route"], tooMany: number, value: () => unknown): Shape {
  const body = (count: number): Uint8Array => {
    const doc = new Y.Doc();
    doc.getMap("root").set("key", list(count, value));
    return Y.encodeStateAsUpdate(doc);
  };
  return { route, tooMany, body };
}

const paragraph = (text: string) => ({ type: "paragraph", content: [{ type: "text", text }] });

const SHAPES: Readonly<Record<string, Shape>> = {
  numbers: json(100_000, (count, salt) => list(count, (at) => at + 100 * salt)),
  objects: json(100_000, (count, salt) => list(count, (at) => (at % 2 === 0 ? {} : [at + 100 * salt]))),
  words: json(100_000, (count, salt) => list(count, (at) => word(at + 100 * salt, 0)).join(" ")),
  paragraphs: json(10_000, (count, salt) => {
    const content = list(count, (at) => paragraph(list(20, (i) => word(20 * at + i, i === 0 ? salt : 0)).join(" ")));
    return { type: "doc", content };
  }),
  "an update of arrays": update(["PATCH"], 200_000, () => [0]),
  "an update of byte arrays": update(["PATCH"], 200_000, () => new Uint8Array()),
  "a replacement with objects": update(["PUT", "?as=update"], 600_000, () => ({})),
};

function withSmallHeap(t: TestContext, flags: readonly string[], run: (cluster: Cluster) => Promise<void>) {
  process.env["NODE_OPTIONS"] = `--max-old-space-size=${HEAP_MB}`;
  t.after(() => delete process.env["NODE_OPTIONS"]);
  return withCluster({ names: ["n1"], services: "etcd,documents", flags }, async (cluster) => {
    await run(cluster);
    const metrics = await (await fetch(`http://${cluster.http("n1")}/metrics`)).text();
    assert.match(metrics, /failures_total\{service="documents"\} 0$/m);
  });
}

async function send(cluster: Cluster, name: string, [method, query = ""]: Shape["route"], body: string | Uint8Array) {
  const url = `http://${cluster.http("n1")}/documents/${encodeURIComponent(name)}${query}`;
  const response = await fetch(url, { method, body: Buffer.from(body) });
  return `${response.status} ${await response.text()}`;
}

test("documents are written up to the limit, also several at once, and are refused beyond it", (t) =>
  withSmallHeap(t, [], async (cluster) => {
    for (const [name, { route, tooMany, body }] of Object.entries(SHAPES)) {
      let count = tooMany;
      for (let answer; !(answer = await send(cluster, name, route, body(count, 0))).startsWith("200");) {
        assert.match(answer, /^(413 .*send Yjs updates instead|400 .*would not fit)/, name);
        count = Math.floor(count * 0.85);
      }
      assert.ok(count < tooMany && count > tooMany / 10, `${name}: ${count}`);
      t.diagnostic(`${name}: ${count}`);
      // JSON is written over the first content, because comparing costs the most. An update fills a document by itself.
      const nameOf = (at: number): string => (route.length === 1 && route[0] === "PUT" ? name : `${name} ${at}`);
      const writes = list(AT_ONCE, (at) => send(cluster, nameOf(at), route, body(count - 100, at + 1)));
      for (const answer of await Promise.all(writes)) assert.match(answer, /^200/, name);
    }
  }));

test("millions of empty objects are refused, as JSON and as an update", (t) =>
  withSmallHeap(t, [], async (cluster) => {
    assert.match(await send(cluster, "a", ["PUT"], `{"a":[${"{},".repeat(2e6)}{}]}`), /^413 /);
    // One client's only struct puts 2^21 empty objects into the array "a".
    const head = Buffer.of(1, 1, 1, 0, 8, 1, 1, 97, 0x80, 0x80, 0x80, 1);
    const objects = Buffer.concat([head, Buffer.alloc(2 ** 22, Buffer.of(118, 0)), Buffer.of(0)]);
    assert.match(await send(cluster, "a", ["PATCH"], objects), /^400 .*would not fit/);
  }));

test("etcd refuses a transaction that its flags allow, but that would not fit into the heap", (t) =>
  withSmallHeap(t, ["--max-txn-ops", "10000000", "--max-request-bytes", "50000000"], async (cluster) => {
    const body = `{"compare":[${"{},".repeat(4e6)}{}]}`;
    const response = await fetch(`http://${cluster.etcd("n1")}/v3/kv/txn`, { method: "POST", body });
    assert.match(await response.text(), /JSON values: split it, use gRPC, or give the member more memory/);

    const message = Buffer.alloc(8e6, Buffer.of(0x0a, 0));
    const frame = Buffer.alloc(5);
    frame.writeUInt32BE(message.length, 1);
    const session = connect(`http://${cluster.etcd("n1")}`).on("error", () => {});
    t.after(() => session.destroy());
    const headers = { ":method": "POST", ":path": "/etcdserverpb.KV/Txn", "content-type": "application/grpc" };
    const call = session.request(headers).end(Buffer.concat([frame, message]));
    const [answer] = (await once(call, "response")) as [IncomingHttpHeaders];
    assert.match(decodeURIComponent(String(answer["grpc-message"])), /too many operations/);
  }));
