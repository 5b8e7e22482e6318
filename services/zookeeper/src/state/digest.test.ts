import assert from "node:assert/strict";
import { test } from "node:test";

import { check, create, multi, remove, setAcl, setData, TestClient } from "./requests.fixture.ts";
import type { Operation } from "./requests.fixture.ts";

const aclOf = (id: string) => [
  { permissions: 31, scheme: "world", id: "anyone" },
  { permissions: 1, scheme: "digest", id },
];

function digestAfter(operations: readonly Operation[], timeMs: number = 1000): number {
  const client = new TestClient();
  client.timeMs = timeMs;
  for (const each of operations) assert.equal(client.do(each).code, 0);
  return client.store.digest();
}

test("changing any field of a node changes the digest, even if results and sizes stay equal", () => {
  const [a, b] = [create("/a", { data: "1" }), create("/b", { data: "2" })];
  const digests = [
    digestAfter([a, b]),
    digestAfter([a, b], 1001),
    digestAfter([b, a]),
    digestAfter([a, create("/c", { data: "2" })]),
    digestAfter([a, create("/b", { data: "3" })]),
    digestAfter([create("/a", { data: "2" }), create("/b", { data: "1" })]),
    digestAfter([a, create("/b", { data: "2", flags: 1 })]),
    digestAfter([a, create("/b", { data: "2", acl: aclOf("u:1") })]),
    digestAfter([a, create("/b", { data: "2", acl: aclOf("u:2") })]),
    digestAfter([a, setData("/a", "1")]),
    digestAfter([a, setData("/a", "2")]),
    digestAfter([a, setData("/a", "1".repeat(5000))]),
    digestAfter([a, setData("/a", "2".repeat(5000))]),
    digestAfter([a, setAcl("/a", aclOf("u:1"))]),
    digestAfter([a, setAcl("/a", aclOf("u:2"))]),
  ];
  assert.equal(new Set(digests).size, digests.length);
  assert.equal(digestAfter([a, b]), digests[0]);
});

test("a multi that fails leaves the checksum of the tree as it was", () => {
  const client = new TestClient();
  client.do(create("/a", { data: "old", acl: aclOf("u:1") }));
  const { nodes } = client.store.tree;
  const before = nodes.checksum;
  client.do(multi(setData("/a", "new"), create("/b"), remove("/a"), check("/b", 7)));
  assert.equal(nodes.checksum, before);
});
