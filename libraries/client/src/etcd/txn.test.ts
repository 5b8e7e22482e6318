import assert from "node:assert/strict";
import { test } from "node:test";

import { binaryOf, METHODS } from "@quorate/etcd/wire";

import { TXN } from "./txn.ts";

test("the generated codec decodes hand-written transactions at every boundary of a varint length", () => {
  for (const boundary of [0, 2 ** 7, 2 ** 14, 2 ** 21]) {
    for (let length = Math.max(0, boundary - 30); length < boundary + 3; length++) {
      const value = Buffer.alloc(length, "xyz");
      const put = { type: "put", key: "k\xff", value, lease: "f123456789abcdef" } as const;
      const compare = [{ key: "a", rangeEnd: "b", is: "before", revision: 2 ** 40 } as const];
      const bytes = TXN.request.toBytes({ success: [{ type: "txn", compare, success: [put] }], failure: [put] });
      const { success, failure } = METHODS.txn.request.decode(bytes);
      const inner = success[0]?.request;
      assert.ok(inner?.type === "requestTxn");
      const { rangeEnd, targetUnion } = inner.value.compare[0]!;
      assert.deepEqual([binaryOf(rangeEnd), targetUnion], ["b", { type: "modRevision", value: 2 ** 40 }]);
      for (const request of [inner.value.success[0]?.request, failure[0]?.request]) {
        assert.ok(request?.type === "requestPut");
        assert.deepEqual([binaryOf(request.value.key), request.value.lease], [put.key, put.lease]);
        assert.ok(value.equals(request.value.value), `${length} bytes`);
      }
    }
  }
});
