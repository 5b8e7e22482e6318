import assert from "node:assert/strict";
import { test } from "node:test";

import { isSerializable } from "./check.ts";
import type { RequestOp, TxnRequest } from "../wire/kv.ts";

test("a transaction is serializable only if it has reads, and all of them are serializable", () => {
  const read = (serializable: boolean) => ({ type: "range", range: { serializable } }) as RequestOp;
  const txn = (success: RequestOp[], failure: RequestOp[]): TxnRequest => ({ compare: [], success, failure });
  assert.equal(isSerializable(txn([read(true)], [read(true)])), true);
  assert.equal(isSerializable(txn([read(true)], [read(false)])), false);
  assert.equal(isSerializable(txn([], [])), false);
});
