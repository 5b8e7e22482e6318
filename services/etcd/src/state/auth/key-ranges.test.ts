import assert from "node:assert/strict";
import { test } from "node:test";

import { Random } from "@quorate/kernel";

import { type KeyRange, KeyRanges } from "./key-ranges.ts";

const BYTES = ["\0", "a", "b", "\xff"];
const KEYS = [...BYTES, ...BYTES.flatMap((first) => BYTES.map((second) => first + second))];

function contains({ key, rangeEnd }: KeyRange, each: string): boolean {
  if (rangeEnd === "") return each === key;
  return each >= key && (rangeEnd === "\0" || each < rangeEnd);
}

test("a range is covered exactly if each of its keys is in one of the ranges", () => {
  let covered = 0;
  for (let seed = 1; seed <= 3000; seed++) {
    const random = new Random(seed);
    const pick = (from: readonly string[]): string => from[random.below(from.length)]!;
    const any = (): string => pick(KEYS);
    const range = (): KeyRange => {
      const key = any();
      const end = pick(["", "\0", any(), `${key}\0`]);
      return { key, rangeEnd: end > key || end === "" || end === "\0" ? end : "" };
    };
    const granted = Array.from({ length: random.below(5) }, range);
    const ranges = new KeyRanges(granted);
    for (let i = 0; i < 10; i++) {
      const wanted = range();
      // Testing these keys is enough, because every range begins and ends at one of them.
      const probes = KEYS.flatMap((key) => [key, `${key}\0`]);
      const expected = probes
        .filter((key) => contains(wanted, key))
        .every((key) => granted.some((each) => contains(each, key)));
      assert.equal(ranges.covers(wanted), expected, JSON.stringify({ seed, granted, wanted }));
      if (expected) covered++;
    }
  }
  assert.ok(covered > 3000, `${covered} covered ranges`);
});

test("an empty range that lies outside the set is not covered", () => {
  const ranges = new KeyRanges([{ key: "b", rangeEnd: "d" }]);
  assert.equal(ranges.covers({ key: "x", rangeEnd: "a" }), false);
  assert.equal(new KeyRanges([]).covers({ key: "a", rangeEnd: "" }), false);
});
