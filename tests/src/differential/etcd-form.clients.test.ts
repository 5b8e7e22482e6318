/**
 * Compares the form of our answers with that of etcd's, for every call, over gRPC and as JSON. A mismatch is either a
 * bug or needs a new entry in `tests/differences.yaml`.
 */

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { JSON_METHODS } from "@quorate/etcd";
import { binaryOfJson } from "@quorate/grpc";
import { atEnd } from "@quorate/testkit/cleanup";
import { withCluster } from "@quorate/testkit/cluster";
import { EtcdCluster } from "@quorate/testkit/peers/etcd";
import { within } from "@quorate/testkit/wait";

import { knownMismatches } from "./differences.ts";
import { type Form, grpcForm, httpForm } from "./etcd-form.ts";

/** A path of the JSON gateway, a request, and for an endless stream the number of messages to wait for. */
type Call = readonly [path: string, request?: object, messages?: number];

const text = (value: string): string => Buffer.from(value).toString("base64");
const prefix = (name: string) => ({ key: text(`${name}/`), range_end: text(`${name}0`) });
const key = text("key");
const name = text("name");
const LEADER = { name, key: text("name/7"), lease: 7 };
const MANY_PUTS = Array.from({ length: 30 }, (_, batch): Call => {
  const keys = Array.from({ length: 100 }, (__, index) => text(`many/${batch}.${index}`));
  return ["kv/txn", { success: keys.map((each) => ({ request_put: { key: each, value: text("v".repeat(100)) } })) }];
});

/** The calls run in this order, because some need the effects of earlier ones. */
const CALLS: readonly Call[] = [
  ["kv/put", { key, value: text("value") }],
  ["kv/put", { key: text("large/1"), value: text("v".repeat(1_000_000)) }],
  ["kv/put", { key: text("medium/1"), value: text("v".repeat(10_000)) }],
  ...MANY_PUTS,
  ...[{ key }, prefix("medium"), prefix("large"), prefix("many")].flatMap((range): Call[] => [
    ["kv/range", range],
    ["kv/txn", { success: [{ request_range: range }] }],
    ["watch", { create_request: { ...range, start_revision: 1 } }, 2],
  ]),
  ["kv/deleterange", { ...prefix("many"), prev_kv: true }],
  ["kv/compaction", { revision: 3 }],
  ["watch", { create_request: { key, start_revision: 1 } }, 2],
  ["lease/grant", { ID: 7, TTL: 600 }],
  ["lease/keepalive", { ID: 7 }],
  ["lease/timetolive", { ID: 7, keys: true }],
  ["lease/leases"],
  ["election/leader", { name }],
  ["election/campaign", { name, lease: 7 }],
  ["election/leader", { name }],
  ["election/observe", { name }, 1],
  ["election/proclaim", { leader: LEADER }],
  ["election/resign", { leader: LEADER }],
  ["lock/lock", { name: key, lease: 7 }],
  ["lock/unlock", { key: text("key/7") }],
  ["lease/revoke", { ID: 7 }],
  ["cluster/member/list"],
  ...["status", "alarm", "defragment", "hash", "hashkv", "snapshot"].map((each): Call => [`maintenance/${each}`]),
  ["auth/status"],
  ["auth/user/add", { name: "root", password: "secret" }],
  ["auth/role/add", { name: "root" }],
  ["auth/role/grant", { name: "root", perm: { key } }],
  ["auth/user/grant", { user: "root", role: "root" }],
  ["auth/user/changepw", { name: "root", password: "other" }],
  ["auth/user/get", { name: "root" }],
  ["auth/user/list"],
  ["auth/role/get", { role: "root" }],
  ["auth/role/list"],
  ["auth/role/revoke", { role: "root", key }],
  ["auth/disable"],

  // The remaining calls fail, except for the one that enables authentication.
  ["kv/put"],
  ["kv/range", { key, revision: 1 }],
  ["kv/range", { key, revision: 1000 }],
  ["lease/revoke", { ID: 7 }],
  ["lease/grant", { TTL: 10_000_000_000 }],
  ["cluster/member/add", { peerURLs: ["nonsense"] }],
  ["cluster/member/remove", { ID: 1 }],
  ["cluster/member/update", { ID: 1, peerURLs: ["http://127.0.0.1:1"] }],
  ["cluster/member/promote", { ID: 1 }],
  ["maintenance/transfer-leadership", { targetID: 1 }],
  ["auth/user/revoke", { name: "nobody", role: "root" }],
  ["auth/user/delete", { name: "nobody" }],
  ["auth/role/delete", { role: "nothing" }],
  ["auth/enable"],
  ["auth/authenticate", { name: "root", password: "wrong" }],
  ["kv/range", { key }],
  ["maintenance/snapshot"],
];
/** etcd 3.5 lacks the first of these calls, and we refuse the second. */
const NOT_COMPARED = ["kv/rangestream", "maintenance/downgrade"];

type Question = readonly [label: string, ask: (endpoint: string) => Promise<Form>];

async function compare(t: TestContext, questions: readonly Question[]): Promise<void> {
  const original = await EtcdCluster.start();
  atEnd(t, () => original.stop());
  const mismatches = new Set<string>();
  await withCluster({ names: ["n1"], flags: ["--etcd-clients-are-operators"] }, async (cluster) => {
    for (const [label, ask] of questions) {
      const theirs = await within(`etcd answers ${label}`, ask(original.endpoint()));
      const ours = await within(`Quorate answers ${label}`, ask(cluster.etcd("n1")));
      for (const aspect of Object.keys({ ...theirs, ...ours })) {
        if (theirs[aspect] === ours[aspect]) continue;
        mismatches.add(`${label}, ${aspect}: etcd has ${theirs[aspect] ?? "none"}, we have ${ours[aspect] ?? "none"}`);
      }
    }
  });
  const known = knownMismatches("etcd");
  const unknown = [...mismatches].filter((mismatch) => !known.some((pattern) => pattern.test(mismatch)));
  assert.ok(unknown.length === 0, unknown.join("\n"));
}

test("the comparison covers every call", () => {
  const covered = [...CALLS.map(([path]) => path), ...NOT_COMPARED].map((path) => JSON_METHODS.get(path)!.path);
  assert.deepEqual(new Set(covered), new Set(Array.from(JSON_METHODS.values(), ({ path }) => path)));
});

test("answers over gRPC have the headers, trailers and frames of etcd's", (t) =>
  compare(t, [
    ...CALLS.map(([url, request = {}, messages]): Question => {
      const { path, schema } = JSON_METHODS.get(url)!;
      const body = binaryOfJson(schema.input, request);
      return [`gRPC ${url}`, (endpoint) => grpcForm(endpoint, { path, body, messages })];
    }),
    ...["/etcdserverpb.KV/Unknown", "/unknown.Service/Method", "/grpc.health.v1.Health/Check"].map((path): Question => [
      `gRPC ${path}`,
      (endpoint) => grpcForm(endpoint, { path, body: "" }),
    ]),
  ]));

test("answers in JSON have the headers, trailers and chunks of etcd's", (t) =>
  compare(t, [
    ["JSON that is malformed", (endpoint) => httpForm(endpoint, { path: "/v3/kv/range", body: "]" })],
    ["JSON unknown", (endpoint) => httpForm(endpoint, { path: "/v3/unknown", body: "{}" })],
    ...["/v3/kv/range", "/health", "/livez", "/readyz", "/version", "/metrics", "/unknown"].map((path): Question => [
      `GET ${path}`,
      (endpoint) => httpForm(endpoint, { method: "GET", path, body: "" }),
    ]),
    ...CALLS.map(([url, request = {}, messages]): Question => {
      const exchange = { path: `/v3/${url}`, body: JSON.stringify(request), messages };
      return [`JSON ${url}`, (endpoint) => httpForm(endpoint, exchange)];
    }),
  ]));
