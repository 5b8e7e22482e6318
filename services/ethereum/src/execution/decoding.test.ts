import assert from "node:assert/strict";
import { test } from "node:test";

import { RLP } from "@ethereumjs/rlp";

import { attributes, rules, open } from "../execution-client.fixture.ts";
import { readTransaction } from "../pool/validation.ts";
import { withoutBlobs } from "../pool/blobs.ts";
import { Rejection } from "../pool/rejection.ts";

test("lists within each other are decoded without copies", async (t) => {
  let item = RLP.encode([1, 2, 3]);
  for (let depth = 0; depth < 50; depth++) item = RLP.encode([RLP.decode(item)]);
  const { chain, executor } = await open();
  const copies = t.mock.method(Uint8Array.prototype, "slice");
  assert.throws(() => readTransaction(item, rules), Rejection);
  assert.throws(() => withoutBlobs(Buffer.concat([Buffer.of(3), item])), Rejection);
  const verdict = executor.execute(item, chain.genesis, attributes(chain.genesis));
  assert.equal(copies.mock.callCount(), 0);
  assert.equal((await verdict).type, "invalid");
});
