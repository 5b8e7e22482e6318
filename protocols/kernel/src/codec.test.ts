import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";

import * as fc from "fast-check";

import {
  bool,
  bytes,
  type Codec,
  decode,
  encode,
  int,
  list,
  MalformedInput,
  oneOf,
  option,
  Reader,
  readUtf8,
  struct,
  text,
  uint,
  union,
  utf8,
  Writer,
} from "./codec.ts";

type Shape =
  | { readonly type: "circle"; readonly radius: number; readonly at: Point }
  | { readonly type: "poly"; readonly points: readonly Point[]; readonly closed: boolean }
  | { readonly type: "label"; readonly text: string; readonly font: string | undefined }
  | { readonly type: "image"; readonly pixels: Uint8Array; readonly depth: "mono" | "colour" };

interface Point {
  readonly x: number;
  readonly y: number;
}

const point = struct<Point>({ x: int, y: int });
const shape = union<Shape>({
  circle: [1, { radius: uint, at: point }],
  poly: [2, { points: list(point), closed: bool }],
  label: [3, { text, font: option(text) }],
  image: [4, { pixels: bytes, depth: oneOf(["mono", "colour"]) }],
});

function plain<T>(fields: { [K in keyof T]: fc.Arbitrary<T[K]> }): fc.Arbitrary<T> {
  return fc.record(fields, { noNullPrototype: true });
}

const coordinate = fc.integer({ min: -(2 ** 52), max: 2 ** 52 - 1 });
/**
 * Strings of any code points except surrogates. fast-check's own unit `binary` gives the same, but first spends a
 * second on a table of all code points.
 */
const anyText = fc.string({
  unit: fc
    .oneof(fc.nat(0x7f), fc.nat(0xd7ff), fc.integer({ min: 0xe000, max: 0x10_ffff }))
    .map((point) => String.fromCodePoint(point)),
});
const points: fc.Arbitrary<Point> = plain({ x: coordinate, y: coordinate });
const shapes: fc.Arbitrary<Shape> = fc.oneof(
  plain({ type: fc.constant("circle" as const), radius: fc.maxSafeNat(), at: points }),
  plain({ type: fc.constant("poly" as const), points: fc.array(points), closed: fc.boolean() }),
  plain({
    type: fc.constant("label" as const),
    text: anyText,
    font: fc.option(fc.string({ unit: "grapheme" }), { nil: undefined }),
  }),
  plain({
    type: fc.constant("image" as const),
    pixels: fc.uint8Array(),
    depth: fc.constantFrom("mono" as const, "colour" as const),
  }),
);

test("encoded values are decoded to themselves", async () => {
  await fc.assert(
    fc.property(shapes, (value) => {
      assert.deepEqual(decode(shape, encode(shape, value)), value);
    }),
  );
});

test("invalid bytes are rejected", () => {
  const hopeless: readonly (readonly [Codec<unknown>, readonly number[]])[] = [
    [shape, [9]],
    [shape, [1]],
    [shape, [1, 5, 0, 0, 5]],
    [bool, [2]],
    [bytes, [0xff, 0xff, 0xff, 0xff, 0x0f]],
    [list(uint), [0xff, 0xff, 0xff, 0xff, 0x0f]],
    [uint, [0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x01]],
    [text, [2, 0xc0, 0x80]],
    [text, [3, 0xed, 0xa0, 0x80]],
    [text, [1, 0xe2]],
    [text, [4, 0xf4, 0x90, 0x80, 0x80]],
  ];
  for (const [codec, input] of hopeless) {
    assert.throws(() => decode(codec, Uint8Array.from(input)), MalformedInput);
  }
});

test("arbitrary bytes are decoded to a value that can be encoded, or rejected as malformed", async () => {
  await fc.assert(
    fc.property(fc.uint8Array({ maxLength: 40 }), (input) => {
      try {
        encode(shape, decode(shape, input));
      } catch (error) {
        assert.ok(error instanceof MalformedInput);
      }
    }),
    { numRuns: 2000 },
  );
});

test("text has the same UTF-8 encoding as in the host", async () => {
  await fc.assert(
    fc.property(fc.oneof(fc.string(), anyText), (value) => {
      assert.deepEqual(utf8(value), new TextEncoder().encode(value));
    }),
  );
});

test("long text is decoded completely, with characters of all lengths", () => {
  for (const start of ["", "a"]) {
    const long = start + "𝄞".repeat(2000) + "aä€𝄞".repeat(50_000);
    assert.equal(decode(text, encode(text, long)), long);
  }
});

test("text of every length near a limit of the codec has the host's encoding, and a prefix with its bytes", () => {
  for (const length of [0, 1, 31, 32, 33, 63, 64, 65, 127, 128, 5460, 5461, 5462, 16_384, 16_385]) {
    for (const value of ["a".repeat(length), "€".repeat(length), `${"a".repeat(length)}\u0080`]) {
      const expected = new TextEncoder().encode(value);
      assert.deepEqual(utf8(value), expected);
      assert.deepEqual(encode(text, value), encode(bytes, expected));
      assert.equal(decode(text, encode(text, value)), value);
    }
  }
});

test("the bytes of a text have a buffer of their own, which later calls leave alone", () => {
  const first = utf8("ä");
  utf8("ö");
  assert.deepEqual(new Uint8Array(first.buffer), Uint8Array.of(0xc3, 0xa4));
});

test("a byte order mark is part of the text, and a lone surrogate becomes U+FFFD", () => {
  for (const rest of ["", "a".repeat(100)]) {
    assert.equal(decode(text, encode(text, `\ufeff${rest}`)), `\ufeff${rest}`);
    assert.equal(decode(text, encode(text, `\udc00${rest}\ud800`)), `\ufffd${rest}\ufffd`);
  }
});

test("invalid UTF-8 is malformed in short and in long text, and does not affect the next text", () => {
  // A stray continuation, overlong forms, a surrogate, a code point above U+10FFFF, and a character that is cut off.
  for (const invalid of ["80", "c080", "e08080", "f0808080", "eda080", "f4908080", "ff", "e282"]) {
    for (const start of ["", "61".repeat(100)]) {
      const input = encode(bytes, Uint8Array.fromHex(start + invalid));
      assert.throws(() => decode(text, input), { name: "MalformedInput", message: "not UTF-8" });
      assert.equal(decode(text, encode(text, "€")), "€");
    }
  }
});

test("text is read from shared and resizable buffers, which a browser's decoder refuses", (t) => {
  const calls = t.mock.method(TextDecoder.prototype, "decode").mock;
  for (const buffer of [new SharedArrayBuffer(99), new ArrayBuffer(99, { maxByteLength: 200 })]) {
    for (const value of ["€", "€".repeat(30)]) {
      const encoded = encode(text, value);
      const input = new Uint8Array(buffer, 2, encoded.length);
      input.set(encoded);
      assert.equal(decode(text, input), value);
      assert.notEqual((calls.calls.at(-1)!.arguments[0] as Uint8Array).buffer, buffer);
    }
  }
});

test("a decoder that fails by itself is replaced, and the text is not called malformed", (t) => {
  const input = encode(text, "€");
  const { mock } = t.mock.method(TextDecoder.prototype, "decode");
  mock.mockImplementationOnce(() => {
    throw new RangeError("Bad value");
  });
  assert.throws(() => decode(text, input), RangeError);
  assert.equal(decode(text, input), "€");
  assert.notEqual(mock.calls[0]!.this, mock.calls[1]!.this);
});

test("short text fits wherever the writer's buffer ends, and is malformed if it is cut off", () => {
  for (let length = 0; length <= 64; length++) {
    const value = "a".repeat(length);
    const writer = new Writer();
    writer.bytes = new Uint8Array(length);
    text.write(writer, value);
    assert.equal(decode(text, writer.bytes.subarray(0, writer.length)), value);
    assert.throws(() => readUtf8(new Reader(utf8(value)), length + 1), MalformedInput);
  }
});

test("the codecs load where TextEncoder and TextDecoder are hidden", () => {
  const hide = "delete globalThis.TextEncoder; delete globalThis.TextDecoder;";
  const program = `${hide} await import("${import.meta.resolve("./codec.js")}");`;
  assert.equal(spawnSync(process.execPath, ["--input-type=module", "--eval", program]).status, 0);
});
