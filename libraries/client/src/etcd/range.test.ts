import assert from "node:assert/strict";
import { test } from "node:test";

import { METHODS } from "@quorate/etcd/wire";

import { RANGE } from "./range.ts";

test("the hand-written decoder reads a range response that the generated codec has encoded", () => {
  const [key, value] = [Uint8Array.of(1), new Uint8Array(300).fill(2)];
  const kvs = [
    { key, createRevision: 3, modRevision: 2 ** 40, version: 5, value, lease: "f123456789abcdef" },
    { key, createRevision: 0, modRevision: 0, version: 0, value: new Uint8Array(0), lease: "" },
  ];
  const header = { clusterId: "1", memberId: "2", revision: 2 ** 41, raftTerm: 4 };
  const bytes = METHODS.range.response.toBytes({ header, kvs, more: true, count: 7 });
  assert.deepEqual(RANGE.response.decode(bytes), { revision: 2 ** 41, kvs });
});
