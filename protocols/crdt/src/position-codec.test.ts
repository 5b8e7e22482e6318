import assert from "node:assert/strict";
import { test } from "node:test";

import { MalformedInput, Reader, Writer } from "@quorate/kernel";

import { MAX_COUNTER } from "./causal/dots.ts";
import { PositionReader, PositionWriter } from "./position-codec.ts";
import { PositionTable } from "./position-table.ts";
import { LEFT, MAX_RANK, type Position, RIGHT } from "./position.ts";

const FIRST = { parent: undefined, side: LEFT, rank: 0, owner: "a", start: 1, offset: 0 } as const;
const table = new PositionTable();

function encode(positions: readonly (Position | undefined)[]): Uint8Array {
  const writer = new Writer();
  const codec = new PositionWriter(writer, ["a"]);
  for (const position of positions) codec.write(position);
  return writer.finish();
}

function readerOf(bytes: Iterable<number>): PositionReader {
  return new PositionReader(new Reader(Uint8Array.from(bytes)), ["a"], table);
}

test("positions are decoded to the same objects, also with extreme numbers and owners outside the header", () => {
  const top = table.intern({ ...FIRST, rank: -MAX_RANK, owner: "ü", start: MAX_COUNTER });
  const middle = table.intern({ ...FIRST, parent: top, side: RIGHT, offset: 1 - MAX_COUNTER });
  const positions = [middle, undefined, top, table.intern({ ...FIRST, parent: middle, owner: "ü" }), middle];
  const reader = readerOf(encode(positions));
  for (const position of positions) assert.equal(reader.read(), position);
});

test("invalid positions are rejected", () => {
  for (const wrong of [{ side: RIGHT }, { start: 0 }, { offset: -MAX_COUNTER }, { rank: MAX_RANK + 1 }] as const) {
    const bytes = encode([table.intern({ ...FIRST, ...wrong })]);
    assert.throws(() => readerOf(bytes).read(), MalformedInput);
  }
  assert.equal(readerOf([1, 42, 0, 0]).read(), table.intern(FIRST));
  assert.throws(() => readerOf([3, 42, 0, 0]).read(), /unknown step/);
  assert.throws(() => readerOf([1, 42, 2, 0]).read(), /without an owner/);
  assert.throws(() => readerOf([1, 34, 0]).read(), /without an owner/);
});
