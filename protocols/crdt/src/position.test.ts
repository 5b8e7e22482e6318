import assert from "node:assert/strict";
import { test } from "node:test";

import { Random } from "@quorate/kernel";
import fc from "fast-check";

import { between, isPosition } from "./position.ts";

/** An actor that inserts elements. */
class Author {
  readonly name: string;
  private count = 0;

  constructor(name: string) {
    this.name = name;
  }

  place(left: string | undefined, right: string | undefined): string {
    return between(left, right, { actor: this.name, counter: ++this.count });
  }

  insert(list: string[], index: number): void {
    list.splice(index, 0, this.place(list[index - 1], list[index]));
  }

  /**
   * Inserts a run of elements at an index of a list, each after the previous one, or each before
   * it.
   */
  run(list: readonly string[], index: number, length: number, backwards = false): string[] {
    const places: string[] = [];
    let [left, right] = [list[index - 1], list[index]];
    for (let i = 0; i < length; i++) {
      const place = this.place(left, right);
      if (backwards) right = place;
      else left = place;
      places.push(place);
    }
    return places;
  }
}

test("a new position is between its neighbours and unique, for any actor", () => {
  fc.assert(
    fc.property(
      fc.array(fc.record({ at: fc.nat(), author: fc.nat(2), remove: fc.nat(4) }), { maxLength: 120 }),
      (steps) => {
        const authors = ["a", "b:%", "ü"].map((name) => new Author(name));
        const seen = new Set<string>();
        let list: string[] = [];
        for (const { at, author, remove } of steps) {
          if (remove === 0 && list.length > 0) {
            list = list.toSpliced(at % list.length, 1);
            continue;
          }
          const index = at % (list.length + 1);
          const place = authors[author]!.place(list[index - 1], list[index]);
          assert.ok(isPosition(place), place);
          assert.ok(!seen.has(place), "used once");
          if (index > 0) assert.ok(list[index - 1]! < place);
          if (index < list.length) assert.ok(place < list[index]!);
          seen.add(place);
          list = list.toSpliced(index, 0, place);
        }
      },
    ),
  );
});

/** Whether the positions of one author are adjacent after both lists are sorted. */
function together(places: readonly string[], all: readonly string[]): boolean {
  const at = places.map((place) => all.indexOf(place)).toSorted((a, b) => a - b);
  const [first, last] = [at[0]!, at.at(-1)!];
  return last - first === places.length - 1;
}

for (const [title, backwards] of [
  ["forward runs of two authors at one place do not interleave", [false, false]],
  ["backward runs do not interleave", [true, true]],
  ["a forward and a backward run do not interleave", [false, true]],
] as const) {
  test(title, () => {
    for (const index of [0, 1, 2, 3]) {
      const base = new Author("base").run([], 0, 3);
      const one = new Author("a").run(base, index, 10, backwards[0]);
      const other = new Author("b").run(base, index, 10, backwards[1]);
      const all = [...base, ...one, ...other].toSorted();
      assert.ok(together(one, all) && together(other, all), `at ${index}`);
    }
  });
}

test("positions stay short: runs in either direction, two alternating actors, and random insertions", () => {
  const forward = new Author("a").run([], 0, 10_000);
  assert.ok(Math.max(...forward.map(({ length }) => length)) <= 10);
  const backward = new Author("a").run([], 0, 10_000, true);
  assert.ok(Math.max(...backward.map(({ length }) => length)) <= 10);
  const turns: string[] = [];
  const pair = [new Author("a"), new Author("b")];
  for (let i = 0; i < 10_000; i++) turns.push(pair[i % 2]!.place(turns.at(-1), undefined));
  assert.ok(Math.max(...turns.map(({ length }) => length)) <= 30);
  const random: string[] = [];
  const author = new Author("a");
  for (let i = 0; i < 5_000; i++) {
    const index = (i * 7_919) % (random.length + 1);
    random.splice(index, 0, author.place(random[index - 1], random[index]));
  }
  assert.ok(Math.max(...random.map(({ length }) => length)) < 600);
});

test("after any history, a run stays together, in whatever order it is inserted and whatever the others have removed", () => {
  for (let seed = 1; seed <= 1500; seed++) {
    const random = new Random(seed);
    const authors = ["a", "b", "c"].map((name) => new Author(name));
    let list: string[] = [];
    for (let round = 0; round < 4; round++) {
      const base = list;
      const runs = authors.map((author) => {
        const seen = base.filter(() => random.chance(2, 3));
        const [start, length] = [random.below(seen.length + 1), 1 + random.below(4)];
        for (let i = 0; i < length; i++) author.insert(seen, start + random.below(i + 1));
        assert.deepEqual(seen, seen.toSorted(), `seed ${seed}`);
        return seen.slice(start, start + length);
      });
      list = [...base, ...runs.flat()].toSorted();
      for (const run of runs) assert.ok(together(run, list), `seed ${seed}`);
      list = list.filter(() => random.chance(2, 3));
    }
  }
});

for (const [where, indexIn, longest] of [
  ["at the start", () => 0, 13],
  ["at the end", (length: number) => length, 13],
  ["after the first element", () => 1, 23],
  ["before the last element", (length: number) => length - 1, 23],
] as const) {
  test(`positions stay short if each insertion ${where} has a new actor`, () => {
    const list = new Author("a").run([], 0, 2);
    for (let i = 0; i < 4000; i++) new Author(String(i)).insert(list, indexIn(list.length));
    assert.deepEqual(list, list.toSorted());
    assert.ok(list.every(({ length }) => length <= longest));
  });
}

test("a new actor takes the rank of a removed branch, instead of going deeper", () => {
  const list: string[] = [];
  for (const name of ["a", "b", "c"]) new Author(name).insert(list, list.length);
  assert.equal(new Author("d").place(list[0], list[2]).length, list[1]!.length);
});

test("in the worst case, between the two latest insertions, a position grows by five characters each time", () => {
  const [author, list] = [new Author("9f2c41d07be3"), [] as string[]];
  for (let i = 0; i < 400; i++) author.insert(list, list.length >> 1);
  assert.ok(list.every(({ length }) => length <= 5 * 400));
});

test("invalid positions are rejected, and long ones are not", () => {
  const step = "na:o1n";
  const paths = ["", "x", step, `${step}0`, `${step}3`, "n:o1n1", "na:", `${step}1nb:o1n1`, `${step}0${step}1`];
  const integers = ["o0", "p01", "mz", "o-", "oA", "y11111111111"].map((rank) => `${rank}a:o1n1`);
  for (const wrong of [...paths, ...integers]) assert.ok(!isPosition(wrong), wrong);
  assert.ok(isPosition(`${step}${"0n:o1n".repeat(20_000)}1`));
});
