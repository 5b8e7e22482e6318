import assert from "node:assert/strict";
import { test } from "node:test";

import { Random } from "@quorate/kernel";
import * as fc from "fast-check";

import { PositionTable } from "./position-table.ts";
import { between, comparePositions, counterAt, LEFT, MAX_RANK, type Position } from "./position.ts";

const table = new PositionTable();

function deepest(list: readonly Position[]): number {
  return Math.max(...list.map(({ depth }) => depth));
}

/** An actor that inserts elements. */
class Author {
  readonly name: string;
  private count = 0;

  constructor(name: string) {
    this.name = name;
  }

  place(left: Position | undefined, right: Position | undefined): Position {
    return table.intern(between(left, right, { actor: this.name, counter: ++this.count }));
  }

  insert(list: Position[], index: number): void {
    list.splice(index, 0, this.place(list[index - 1], list[index]));
  }

  /**
   * Inserts a run of elements at an index of a list, each after the previous one, or each before
   * it.
   */
  run(list: readonly Position[], index: number, length: number, backwards = false): Position[] {
    const places: Position[] = [];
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

test("a new position is between its neighbours and unique, for any actor", async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.record({ at: fc.nat(), author: fc.nat(2), remove: fc.nat(4) }), { maxLength: 120 }),
      (steps) => {
        const authors = ["a", "b:%", "ü"].map((name) => new Author(name));
        const seen = new Set<Position>();
        let list: Position[] = [];
        for (const { at, author, remove } of steps) {
          if (remove === 0 && list.length > 0) {
            list = list.toSpliced(at % list.length, 1);
            continue;
          }
          const index = at % (list.length + 1);
          const place = authors[author]!.place(list[index - 1], list[index]);
          assert.ok(!seen.has(place), "used once");
          if (index > 0) assert.ok(comparePositions(list[index - 1]!, place) < 0);
          if (index < list.length) assert.ok(comparePositions(place, list[index]!) < 0);
          seen.add(place);
          list = list.toSpliced(index, 0, place);
        }
      },
    ),
  );
});

/** Whether the positions of one author are adjacent after both lists are sorted. */
function together(places: readonly Position[], all: readonly Position[]): boolean {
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
      const all = [...base, ...one, ...other].toSorted(comparePositions);
      assert.ok(together(one, all) && together(other, all), `at ${index}`);
    }
  });
}

test("positions stay short: runs in either direction, two alternating actors, and random insertions", () => {
  const forward = new Author("a").run([], 0, 10_000);
  assert.equal(deepest(forward), 0);
  const backward = new Author("a").run([], 0, 10_000, true);
  assert.equal(deepest(backward), 0);
  const turns: Position[] = [];
  const pair = [new Author("a"), new Author("b")];
  for (let i = 0; i < 10_000; i++) turns.push(pair[i % 2]!.place(turns.at(-1), undefined));
  assert.equal(deepest(turns), 0);
  const random: Position[] = [];
  const author = new Author("a");
  for (let i = 0; i < 5_000; i++) {
    const index = (i * 7_919) % (random.length + 1);
    random.splice(index, 0, author.place(random[index - 1], random[index]));
  }
  assert.ok(deepest(random) < 60);
});

test("after any history, a run stays together, in whatever order it is inserted and whatever the others have removed", () => {
  for (let seed = 1; seed <= 1500; seed++) {
    const random = new Random(seed);
    const authors = ["a", "b", "c"].map((name) => new Author(name));
    let list: Position[] = [];
    for (let round = 0; round < 4; round++) {
      const base = list;
      const runs = authors.map((author) => {
        const seen = base.filter(() => random.chance(2, 3));
        const [start, length] = [random.below(seen.length + 1), 1 + random.below(4)];
        for (let i = 0; i < length; i++) author.insert(seen, start + random.below(i + 1));
        assert.deepEqual(seen, seen.toSorted(comparePositions), `seed ${seed}`);
        return seen.slice(start, start + length);
      });
      list = [...base, ...runs.flat()].toSorted(comparePositions);
      for (const run of runs) assert.ok(together(run, list), `seed ${seed}`);
      list = list.filter(() => random.chance(2, 3));
    }
  }
});

for (const [where, indexIn, depth] of [
  ["at the start", () => 0, 0],
  ["at the end", (length: number) => length, 0],
  ["after the first element", () => 1, 1],
  ["before the last element", (length: number) => length - 1, 1],
] as const) {
  test(`positions stay short if each insertion ${where} has a new actor`, () => {
    const list = new Author("a").run([], 0, 2);
    for (let i = 0; i < 4000; i++) new Author(String(i)).insert(list, indexIn(list.length));
    assert.deepEqual(list, list.toSorted(comparePositions));
    assert.equal(deepest(list), depth);
  });
}

test("a new actor takes the rank of a removed branch, instead of going deeper", () => {
  const list: Position[] = [];
  for (const name of ["a", "b", "c"]) new Author(name).insert(list, list.length);
  assert.equal(new Author("d").place(list[0], list[2]).depth, 0);
});

test("in the worst case, between the two latest insertions, a position grows by a step every second time", () => {
  const [author, list] = [new Author("9f2c41d07be3"), [] as Position[]];
  for (let i = 0; i < 400; i++) author.insert(list, list.length >> 1);
  assert.ok(deepest(list) <= 200);
});

test("any two positions compare like their indexes, even if they do not share their ancestors' objects", () => {
  const [random, authors, list] = [new Random(1), [new Author("a"), new Author("b")], [] as Position[]];
  for (let i = 0; i < 200; i++)
    authors[random.below(2)]!.insert(list, random.chance(1, 20) ? random.below(i + 1) : i >> 1);
  assert.ok(deepest(list) > 15);
  const other = new PositionTable();
  for (const others of [list, list.map((position) => other.restore(position))]) {
    for (const [i, a] of list.entries()) {
      for (const [j, b] of others.entries()) assert.equal(Math.sign(comparePositions(a, b)), Math.sign(i - j));
    }
  }
});

const FIRST = { parent: undefined, side: LEFT, rank: 0, owner: "a", start: 1, offset: 0 } as const;

test("the top of a deep path is a logarithmic number of jumps away", () => {
  let at = table.intern(FIRST);
  for (let i = 0; i < 20_000; i++) at = table.intern({ ...FIRST, parent: at });
  for (let hop = 0; hop < 15; hop++) at = at.jump;
  assert.equal(at.depth, 0);
});

test("beside a forged position, a new one still has its own dot and a valid rank", () => {
  const step = between(table.intern({ ...FIRST, rank: MAX_RANK, start: 9 }), undefined, { actor: "a", counter: 2 });
  assert.deepEqual([counterAt(step), step.rank], [2, MAX_RANK]);
});
