/** Sample values for encodings, and tests that every encoding must pass. */

import assert from "node:assert/strict";
import { readFileSync, writeFileSync } from "node:fs";
import { test } from "node:test";

import fc from "fast-check";

import { type Codec, decode, encode, MalformedInput } from "@quorate/kernel";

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

/** Returns a line of a file of samples: a value's encoding in hexadecimal, and then the value as JSON in ASCII. */
function sampleLine<T>(codec: Codec<T>, value: T): string {
  const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString("hex");
  const json = JSON.stringify(value, (_, part: unknown) => (part instanceof Uint8Array ? hex(part) : part)).replaceAll(
    /[^ -~]/g,
    (unit) => `\\u${unit.charCodeAt(0).toString(16).padStart(4, "0")}`,
  );
  return `${hex(encode(codec, value))} ${json}`;
}

function fromHex<T>(codec: Codec<T>, line: string): T {
  return decode(codec, Uint8Array.from(Buffer.from(line.split(" ")[0]!, "hex")));
}

function typeOf(value: unknown): unknown {
  return (value as { readonly type?: unknown }).type;
}

/** Chooses three samples for each type of message or record. They are short, but not the shortest, whose lists are all empty. */
function chooseSamples<T>(codec: Codec<T>, values: readonly T[]): string[] {
  return [...new Set(values.map(typeOf))].flatMap((type) => {
    const ofType = values.filter((value) => typeOf(value) === type);
    const lines = ofType.map((value) => sampleLine(codec, decode(codec, encode(codec, value))));
    lines.sort((a, b) => a.length - b.length);
    return Array.from(new Set([0.1, 0.2, 0.3].map((rank) => lines[Math.floor(rank * lines.length)]!)));
  });
}

export function examine<T>(title: string, codec: Codec<T>, values: fc.Arbitrary<T>): void {
  // A change to both the encoder and the decoder passes the other tests, but makes a release unable to read the disks and
  // messages of the one before. CONTRIBUTING.md says when the samples may be written again.
  test(`${title} are encoded as in the stored samples`, () => {
    const file = new URL(`../samples/${title.toLowerCase().replaceAll(" ", "-")}.txt`, import.meta.url);
    const drawn = fc.sample(values, { seed: 1, numRuns: 400 });
    if (process.env["QUORATE_SAMPLES"] === "write") writeFileSync(file, `${chooseSamples(codec, drawn).join("\n")}\n`);
    const lines = readFileSync(file, "utf8").trimEnd().split("\n");
    for (const line of lines) assert.equal(sampleLine(codec, fromHex(codec, line)), line);
    const stored = new Set(lines.map((line) => typeOf(fromHex(codec, line))));
    for (const type of drawn.map(typeOf)) assert.ok(stored.has(type), `there is no sample of ${String(type)}`);
  });

  test(`${title} are decoded to themselves`, () => {
    fc.assert(fc.property(values, (value) => assert.deepEqual(decode(codec, encode(codec, value)), value)));
  });

  test(`truncated ${title}, and those with extra bytes, are rejected`, () => {
    fc.assert(
      fc.property(values, fc.nat(), (value, cut) => {
        const bytes = encode(codec, value);
        const short = bytes.slice(0, cut % bytes.length);
        assert.throws(() => decode(codec, short), MalformedInput);
        assert.throws(() => decode(codec, new Uint8Array([...bytes, 0])), MalformedInput);
      }),
    );
  });

  test(`bytes that are no ${title} are rejected with MalformedInput`, () => {
    fc.assert(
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
