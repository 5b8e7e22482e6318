/**
 * Compares a codec with its stored samples in `tests/data/samples`. A change to both an encoder and its decoder passes
 * every round-trip test, but leaves a release unable to read the disks and messages of the release before it.
 *
 * Each line of a file has an encoding in hexadecimal, and then its value as JSON. With `QUORATE_SAMPLES=write`, the
 * test appends the samples that are missing. It never changes an existing line.
 */

import assert from "node:assert/strict";
import fs from "node:fs";
import { test } from "node:test";

import { type Codec, decode, encode, MalformedInput, Reader } from "@quorate/kernel";

/**
 * The search tries all bytes below these values. A message's first byte can be high, because each engine has its own
 * range of tags. The unions inside a message count from 0 or 1.
 */
const [OUTER_TAGS, INNER_TAGS] = [256, 24];
/** Bytes that complete a truncated encoding. Zeros make all further fields empty, and ones give each list one item. */
const PADDINGS = [Buffer.alloc(400, 0), Buffer.alloc(400, 1)];
/**
 * The search also tries these in each place, because small values look the same in many encodings. They are
 * variable-length integers of 9, 41 and 62 bits, and the text "é" with its length.
 */
const WIDE_VALUES = ["ad02", "818283848526", "818283848586878829", "02c3a9"].map((hex) => Buffer.from(hex, "hex"));

/**
 * Registers a test that the codec reads and writes each stored sample as before, and that each of its variants has a
 * sample. The search cannot guess bytes that must themselves be a valid encoding, as in a log entry with a
 * configuration. Add such a sample by hand.
 */
export function testSamples<T>(title: string, codec: Codec<T>): void {
  void test(`${title} are encoded as in the stored samples`, () => {
    const file = new URL(`../../data/samples/${title.toLowerCase().replaceAll(/\W+/g, "-")}.txt`, import.meta.url);
    const covered = new Set<string>();
    for (const line of fs.existsSync(file) ? fs.readFileSync(file, "utf8").trimEnd().split("\n") : []) {
      const value = decode(codec, Buffer.from(line.split(" ")[0]!, "hex"));
      assert.equal(lineOf(codec, value), line);
      addVariants(covered, value);
    }
    const missing = explore(codec).filter((value) => addVariants(covered, value));
    assert.ok(covered.size > 0, "the search has found no input that the codec accepts");
    const lines = missing.map((value) => `${lineOf(codec, value)}\n`).join("");
    if (process.env["QUORATE_SAMPLES"] === "write") fs.appendFileSync(file, lines);
    else assert.equal(lines, "", `add these samples with QUORATE_SAMPLES=write:\n${lines}`);
  });
}

/**
 * Finds values for the variants of a codec, so that nobody has to remember to list a new one. Like a fuzzer, it changes
 * one byte of a known encoding at a time, and keeps the result if the decoder makes something new of it.
 */
function explore<T>(codec: Codec<T>): readonly T[] {
  const [seen, found] = [new Set<string>(), [] as T[]];
  // The loop also visits the encodings that it appends. The bytes before `from` have been varied already.
  const encodings: { encoding: Uint8Array; from: number }[] = [{ encoding: Uint8Array.of(0), from: 0 }];
  for (const { encoding, from } of encodings) {
    for (const { input, at } of mutationsOf(encoding, from)) {
      try {
        const value = codec.read(new Reader(input));
        if (!addVariants(seen, value)) continue;
        found.push(value);
        encodings.push({ encoding: encode(codec, value), from: at + 1 });
      } catch (error) {
        if (!(error instanceof MalformedInput)) throw error;
      }
    }
  }
  return found;
}

function* mutationsOf(encoding: Uint8Array, from: number): Generator<{ input: Uint8Array; at: number }> {
  for (let at = from; at < encoding.length; at++) {
    const tags = Array.from({ length: at === 0 ? OUTER_TAGS : INNER_TAGS }, (_, byte) => Uint8Array.of(byte));
    for (const replacement of [...tags, ...WIDE_VALUES]) {
      for (const padding of PADDINGS) {
        yield { input: Buffer.concat([encoding.subarray(0, at), replacement, padding]), at };
      }
    }
  }
}

/**
 * Adds the variants in a value to `seen`, and returns whether any was new. A variant is a field, such as `put.prevKv`,
 * together with the kind of value that it holds.
 */
function addVariants(seen: Set<string>, value: unknown, field = ""): boolean {
  const before = seen.size;
  if (typeof value !== "object" || value === null || ArrayBuffer.isView(value)) {
    seen.add(`${field} ${kindOf(value)}`);
  } else if (Array.isArray(value)) {
    seen.add(field);
    for (const item of value) addVariants(seen, item, field);
  } else {
    // Only the innermost names count, or a recursive codec would have endless variants.
    const owner = `${field.split(".").at(-1)} ${"type" in value ? String(value.type) : ""}`;
    // The keys of a dictionary are data, which has endless variants too. The search never makes one that looks like a
    // field's name.
    for (const [key, part] of Object.entries(value))
      addVariants(seen, part, `${owner}.${/^[a-z]/i.test(key) ? key : "*"}`);
  }
  return seen.size > before;
}

/** Returns a word (a union's type, or one of an enumeration) as it is, and sorts all other values by their size. */
function kindOf(value: unknown): string {
  if (typeof value === "string" && /^[a-z]/i.test(value)) return value;
  if (value === "é") return "not ASCII";
  if (typeof value === "number" || typeof value === "bigint") {
    const bits = [53, 32, 7].find((power) => Math.abs(Number(value)) >= 2 ** power);
    if (bits !== undefined) return `over ${bits} bits`;
  }
  return (ArrayBuffer.isView(value) ? value.byteLength : value) ? "small" : "empty";
}

function lineOf<T>(codec: Codec<T>, value: T): string {
  const hex = (bytes: Uint8Array): string => Buffer.from(bytes).toString("hex");
  const json = JSON.stringify(value, (_, part: unknown) => {
    return part instanceof Uint8Array ? hex(part) : typeof part === "bigint" ? String(part) : part;
  });
  return `${hex(encode(codec, value))} ${json}`;
}
