import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";

import { plot } from "./plot.ts";
import { advantage, type Comparison, type Result, verdict } from "./results.ts";
import { lookupIn } from "./rows.ts";
import { frontPage, table, withSummary } from "./tables.ts";

const WIN: Comparison = { what: "writes", unit: "/s", better: "higher", ours: 400, theirs: 100 };
const LOSS: Comparison = { what: "latency", unit: "ms", better: "lower", ours: 3, theirs: 2 };
const WORST: Comparison = { what: "memory", unit: "MB", better: "lower", ours: 400, theirs: 100 };
const RESULT: Result = {
  product: "store",
  peer: "other 1.0",
  date: "2026-01-01",
  machine: "2 cores",
  comparisons: [WIN, LOSS, WORST],
};

test("a higher rate is a win, and a higher cost is a loss", () => {
  const verdicts = [WIN, LOSS, WORST, { ...LOSS, ours: 2.1 }].map((each) => verdict(advantage(each)));
  assert.deepEqual(verdicts, ["4.0× better", "1.5× worse", "4.0× worse", "about equal"]);
});

test("the front page counts all wins and losses, and samples them evenly from the best to the worst", () => {
  const rates = [10, 1300, 20, 1200, 30, 1100, 40, 100, 50, 900, 60, 70, 80];
  const page = frontPage([{ ...RESULT, comparisons: Array.from(rates, (ours) => ({ ...WIN, ours })) }]);
  assert.match(page, /^Of the 13 rows .* wins 4, loses 8, and is about equal in 1\./);
  const shown = Array.from(page.matchAll(/writes \| ([\d,]+) /g), ([, rate]) => rate);
  assert.deepEqual(shown, ["1,300", "1,100", "100", "70", "50", "30", "10"]);
});

test("the front page shows the worst loss, however many rows the table has", () => {
  for (let length = 1; length < 25; length++) {
    const comparisons = [WORST, ...Array.from({ length }, () => WIN)];
    assert.match(frontPage([{ ...RESULT, comparisons }]), /4\.0× worse/);
  }
});

test("a win and a loss by the same factor are bars of the same length on opposite sides", () => {
  const [win, , loss] = Array.from(
    plot([RESULT]).matchAll(/<rect class="look.*? x="(\d+)".*? width="(\d+)"/g),
    ([, x, width]) => {
      return { x: Number(x), width: Number(width) };
    },
  );
  assert.deepEqual(loss, { x: win!.x - win!.width, width: win!.width });
});

test("both READMEs take a summary, and a second one replaces the first", () => {
  for (const file of ["../../README.md", "../../../README.md"]) {
    const page = readFileSync(new URL(file, import.meta.url), "utf8");
    const written = withSummary(page, table([RESULT]));
    assert.ok(written.includes("| store | other 1.0 | memory | 400 MB | 100 MB | 4.0× worse |"));
    assert.equal(withSummary(written, "newer"), withSummary(page, "newer"));
  }
});

test("a missing, ambiguous or empty cell is an error instead of a number", () => {
  const cell = lookupIn('{"server":"a","ms":"1.5 ms"}\n{"server":"b","ms":"-"}\n');
  assert.equal(cell("ms", { server: "a" }), 1.5);
  for (const where of [{ server: "b" }, { server: "c" }, {}])
    assert.throws(() => cell("ms", where), /expected one row/);
});
