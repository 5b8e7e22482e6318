/**
 * Tests compact targets, difficulty adjustment and header verification against vectors from Bitcoin Core and the main
 * chain.
 */

import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";

import { AROUND_ADJUSTMENT, GENESIS, PERIOD_START } from "./bitcoin-headers.fixture.ts";
import { verifyBitcoinHeaders } from "./bitcoin-verifier.fixture.ts";
import type { WorkState } from "../state.ts";
import { firstWorkState, nextWorkState } from "./rules.ts";
import { retarget, BITCOIN, bitsOf, targetOf, workOf } from "./targets.ts";

function sha256d(bytes: Uint8Array): Uint8Array {
  const once = createHash("sha256").update(bytes).digest();
  return createHash("sha256").update(once).digest();
}

const bytesOf = (headers: readonly string[]) => new Uint8Array(Buffer.from(headers.join(""), "hex"));

test("compact targets have the value that Bitcoin gives them", () => {
  assert.equal(targetOf(0x1d00ffff), 0xffffn << 208n);
  assert.equal(workOf(targetOf(0x1d00ffff)!), 0x100010001n);
  for (const [bits, why] of [
    [0, "zero"],
    [0x01003456, "less than 1"],
    [0x04923456, "negative"],
    [0xff123456, "more than 256 bits"],
  ] as const) {
    assert.equal(targetOf(bits), undefined, why);
  }
  assert.equal(targetOf(0x05009234), 0x92340000n);
  for (const bits of [0x1d00ffff, 0x1b0404cb, 0x05009234, 0x20123456, 0x01120000]) {
    assert.equal(bitsOf(targetOf(bits)!), bits, bits.toString(16));
  }
});

test("targets are adjusted as in the pow_tests of Bitcoin Core", () => {
  for (const [first, last, bits, next] of [
    [1261130161, 1262152739, 0x1d00ffff, 0x1d00d86a],
    [1231006505, 1233061996, 0x1d00ffff, 0x1d00ffff],
    [1279008237, 1279297671, 0x1c05a3f4, 0x1c0168fd],
    [1263163443, 1269211443, 0x1c387f6f, 0x1d00e1fd],
  ] as const) {
    assert.equal(retarget(bits, last - first, BITCOIN).toString(16), next.toString(16));
  }
});

/** The state that a verifier would have after all blocks before 554390. */
const BEFORE: WorkState = {
  type: "work",
  work: 0n,
  height: 554_389,
  bits: 0x1731d97c,
  periodFrom: Buffer.from(PERIOD_START, "hex").readUInt32LE(68),
  recent: [Buffer.from(PERIOD_START, "hex").readUInt32LE(68)],
};

test("headers of the main chain are valid, also where the target changes", () => {
  assert.equal(verifyBitcoinHeaders(bytesOf([GENESIS]), sha256d).work, 0x100010001n);
  const after = verifyBitcoinHeaders(bytesOf(AROUND_ADJUSTMENT), sha256d, BEFORE);
  assert.deepEqual([after.height, after.bits], [554_408, 0x17371ef4]);
});

test("a changed header of the main chain is invalid", () => {
  const verify = (change: (headers: Uint8Array) => void): (() => void) => {
    const headers = bytesOf(AROUND_ADJUSTMENT);
    change(headers);
    return () => verifyBitcoinHeaders(headers, sha256d, BEFORE);
  };
  const at = (index: number, offset: number): number => 80 * index + offset;
  assert.throws(
    verify((headers) => (headers[at(3, 76)]! ^= 1)),
    /header 554393: its hash is above the target/,
  );
  assert.throws(
    verify((headers) => (headers[at(10, 72)]! ^= 1)),
    /header 554400: work-R2/,
  );
  assert.throws(
    verify((headers) => headers.copyWithin(at(5, 0), at(6, 0))),
    /header 554395: its parent is another one/,
  );
  assert.throws(
    verify((headers) => headers.fill(0, at(4, 68), at(4, 72))),
    /header 554394: work-R3/,
  );
});

test("a block adds its work to the chain's weight, and not just 1", () => {
  const bits = 0x2000ffff;
  const first = firstWorkState({ timestamp: 0, bits });
  const next = nextWorkState(first, { timestamp: 1, bits }, { blockMs: 1000, periodBlocks: 10, limitBits: bits });
  assert.equal(Object(next).work, 2n * first.work);
});
