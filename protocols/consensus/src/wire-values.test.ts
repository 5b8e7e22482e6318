/** Sample values for encodings, and tests that every encoding must pass. */

import assert from "node:assert/strict";
import { test } from "node:test";

import * as fc from "fast-check";

import { type Codec, decode, encode, MalformedInput } from "@quorate/kernel";
import { testSamples } from "@quorate/testkit/samples";

import {
  type Configuration,
  configurationCodec,
  type Entry,
  ORDINALS,
  type SnapshotMeta,
  type Traits,
} from "./log/entry.ts";

export function plain<T>(fields: { [K in keyof T]: fc.Arbitrary<T[K]> }): fc.Arbitrary<T> {
  return fc.record(fields, { noNullPrototype: true });
}

export function tagged<Name extends string, T>(type: Name, fields: { [K in keyof T]: fc.Arbitrary<T[K]> }) {
  return plain<{ type: Name } & T>({ type: fc.constant(type), ...fields } as never);
}

export const number = fc.oneof(
  fc.nat(300),
  fc.maxSafeNat().map((value) => value % ORDINALS),
);
export const name = fc.string({ unit: "grapheme" });
export const data = fc.uint8Array();
export const flag = fc.boolean();
export const names = fc.array(name);
export const configuration = plain<Configuration>({
  voters: names,
  outgoing: names,
  learners: names,
  promotable: names,
  removed: names,
  traits: fc.array(plain<Traits>({ node: name, address: name, priority: number })),
});
export const entries: fc.Arbitrary<readonly Entry[]> = fc.array(
  fc.oneof(
    plain<Entry>({ term: number, kind: fc.constantFrom("command", "noop", "seal"), data }),
    plain<Entry>({
      term: number,
      kind: fc.constant("configuration"),
      data: configuration.map((each) => encode(configurationCodec, each)),
    }),
  ),
);
export const meta = plain<SnapshotMeta>({
  index: number,
  term: number,
  configuration,
  configurationIndex: number,
  sealed: flag,
});

export function examine<T>(title: string, codec: Codec<T>, values: fc.Arbitrary<T>): void {
  testSamples(title, codec);

  test(`${title} are decoded to themselves`, async () => {
    await fc.assert(fc.property(values, (value) => assert.deepEqual(decode(codec, encode(codec, value)), value)));
  });

  test(`truncated ${title}, and those with extra bytes, are rejected`, async () => {
    await fc.assert(
      fc.property(values, fc.nat(), (value, cut) => {
        const bytes = encode(codec, value);
        const short = bytes.slice(0, cut % bytes.length);
        assert.throws(() => decode(codec, short), MalformedInput);
        assert.throws(() => decode(codec, new Uint8Array([...bytes, 0])), MalformedInput);
      }),
    );
  });

  test(`bytes that are no ${title} are rejected with MalformedInput`, async () => {
    await fc.assert(
      fc.property(
        fc.oneof(
          data,
          values.map((value) => encode(codec, value)),
        ),
        fc.nat(),
        fc.nat(),
        (bytes, at, by) => {
          const bent = Uint8Array.from(bytes);
          if (bent.length > 0) bent[at % bent.length]! ^= 1 + (by % 255);
          try {
            decode(codec, bent);
          } catch (error) {
            assert.ok(error instanceof MalformedInput, String(error));
          }
        },
      ),
      { numRuns: 400 },
    );
  });
}

/** Returns the tag of each value, which is the first byte of its encoding. The values may have additional fields. */
export function tagsOf(codec: Codec<never>, values: readonly object[]): readonly unknown[] {
  return values.map((value) => encode(codec as Codec<unknown>, value)[0]);
}
