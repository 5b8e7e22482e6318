import assert from "node:assert/strict";
import { test } from "node:test";

import { decode, encode, MalformedInput } from "@quorate/kernel";
import * as fc from "fast-check";

import { answerCodec, type Hello, helloCodec, checkHello, MAGIC, NEWEST_VERSION, OLDEST_VERSION } from "./handshake.ts";

const own = { node: "n1", clusterToken: "s", run: "r1" };
const hello: Hello = {
  magic: MAGIC,
  oldest: OLDEST_VERSION,
  newest: NEWEST_VERSION,
  identity: { node: "n2", clusterToken: "s", run: "r2" },
  to: "n1",
  settings: [],
};
const CHAIN_ID = { name: "--chain-id", value: "1", isFixed: true };
const LIMIT = { name: "--max-txn-ops", value: "128", isFixed: false };

function answerTo(change: Partial<Hello>, certificateFault?: string): ReturnType<typeof checkHello> {
  return checkHello({ ...hello, ...change }, own, [CHAIN_ID, LIMIT], certificateFault);
}

test("the handshake of version 6 is encoded as in the stored samples", () => {
  const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString("hex");
  assert.deepEqual(
    [
      hex(encode(helloCodec, { ...hello, settings: [CHAIN_ID] })),
      hex(encode(answerCodec, { type: "welcome", version: 6, identity: own, settings: [] })),
      hex(encode(answerCodec, { type: "refused", reason: "settings", text: "no" })),
    ],
    [
      "0851554f524154450a0606026e320173027232026e31010a2d2d636861696e2d6964013101",
      "0106026e31017302723100",
      "0203026e6f",
    ],
  );
});

test("a build with an earlier version is rejected, and a later one may extend its hello", () => {
  // An earlier release's hello has no settings at the end.
  const earlier = encode(helloCodec, { ...hello, oldest: 1, newest: 1 }).subarray(0, -1);
  assert.equal(answerTo(decode(helloCodec, earlier))?.reason, "version");
  const later = Uint8Array.of(...encode(helloCodec, { ...hello, newest: 9 }), 1, 2, 3);
  assert.equal(answerTo(decode(helloCodec, later)), undefined);
  assert.equal(answerTo({ oldest: NEWEST_VERSION + 1, newest: 99 })?.reason, "version");
});

test("a differing setting is rejected only if it is fixed", () => {
  assert.match(answerTo({ settings: [{ ...CHAIN_ID, value: "5" }] })!.text, /^--chain-id is 1 on n1, but 5 on n2/);
  assert.equal(answerTo({ settings: [{ ...LIMIT, value: "9" }] }), undefined);
});

test("a node that has reached a foreign node is never given a reason to stop", () => {
  for (const astray of [{ to: "n7" }, { identity: { ...hello.identity, clusterToken: "other" } }]) {
    assert.equal(answerTo({ ...astray, settings: [{ ...CHAIN_ID, value: "5" }] }), undefined);
    assert.equal(answerTo({ ...astray, oldest: 99, newest: 99 })?.reason, "wrongNode");
    assert.equal(answerTo(astray, "it is not issued to n2")?.reason, "wrongNode");
  }
  assert.equal(answerTo({}, "it is not issued to n2")?.reason, "certificate");
});

test("handshakes are decoded to themselves, and malformed ones are rejected", async () => {
  assert.deepEqual(decode(helloCodec, encode(helloCodec, hello)), hello);
  const refused = { type: "refused", reason: "wrongNode", text: "no" } as const;
  assert.deepEqual(decode(answerCodec, encode(answerCodec, refused)), refused);
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 60 }), (bytes) => {
      for (const codec of [helloCodec, answerCodec]) {
        try {
          decode<unknown>(codec, bytes);
        } catch (error) {
          assert.ok(error instanceof MalformedInput);
        }
      }
    }),
  );
});
