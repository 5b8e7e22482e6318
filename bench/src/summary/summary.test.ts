import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";

import { medianText, verdict } from "../figures.ts";
import { plot } from "./plot.ts";
import { PRODUCTS } from "./products.ts";
import { type Comparison, comparisonsIn, type Result } from "./results.ts";
import { benchmarksPage, frontPage } from "./tables.ts";

const WIN: Comparison = {
  what: "writes",
  peer: "other 1.0",
  unit: "/s",
  ours: [900, 400, 300],
  theirs: [90, 110, 100],
};
const LOSS: Comparison = { ...WIN, what: "memory", unit: "MB" };
const TIE: Comparison = { ...WIN, ours: [900, 400, 110] };
const EMPTY_PAGE = "<!-- bench summary -->\n<!-- end -->";

const read = (file: string): string => readFileSync(new URL(`../../../${file}`, import.meta.url), "utf8");

function resultOf(product: string, comparisons: readonly Comparison[], date = "2026-01-01"): Result {
  return { product, headline: PRODUCTS[product]!.headline, date, cores: 2, node: "22.1.0", comparisons };
}

test("a figure is the median of its rounds, with their range", () => {
  assert.equal(medianText([9000, 1234, 800], "ms"), "1,230 ms (800–9,000)");
  assert.equal(medianText([1, 2, 4, 9], "s"), "3 s (1–9)");
  assert.equal(medianText([38, 38, 38], "bytes"), "38 bytes");
});

test("a higher rate is a win, a higher cost is a loss, and ranges that overlap as printed are a tie", () => {
  assert.deepEqual([WIN, LOSS, { ...LOSS, ours: [25] }].map(verdict), ["4.0× better", "4.0× worse", "4.0× better"]);
  for (const ours of [TIE.ours, [10, 20, 90], [95, 96, 97], [110.2, 400, 900]]) {
    assert.equal(verdict({ ...WIN, ours }), "tie");
  }
});

test("the front page shows each product's main job even if we lose it, and counts all rows", () => {
  const main = (product: string, row: Comparison) => ({ ...row, what: PRODUCTS[product]!.headline! });
  const etcd = resultOf("etcd", [WIN, main("etcd", LOSS), TIE], "2025-12-31");
  const page = frontPage(EMPTY_PAGE, [resultOf("locks", [LOSS, main("locks", WIN)]), etcd, resultOf("fleet", [WIN])]);
  assert.deepEqual(page.match(/^\| .*\d.*/gm), [
    "| Lock on a cluster | locks, one caller, with a network | 400 /s | other 1.0 | 4.0× better |",
    "| etcd API | writes, 64 clients, with a network | 400 MB | other 1.0 | 4.0× worse |",
  ]);
  assert.match(page, /Of the 6 comparisons .* wins 3, loses 2 and ties 1\./);
  assert.match(page, /between 2025-12-31 and 2026-01-01, with Node 22.1.0 on a machine with 2 cores\./);
  assert.throws(() => frontPage(EMPTY_PAGE, [resultOf("locks", [WIN])]), /lacks the front page's row/);
});

test("a row that compares Quorate with itself is neither counted nor shown on the front page", () => {
  const results = [resultOf("fleet", [LOSS])];
  assert.equal(frontPage(EMPTY_PAGE, [...results, resultOf("simulated-nodes", [WIN])]), frontPage(EMPTY_PAGE, results));
});

test("a baseline that does not do the job is shown as overhead on both pages, and is neither a win nor a loss", () => {
  const baseline = { ...resultOf("transactions", [WIN, LOSS]), headline: LOSS.what, isOverhead: true };
  const results = [resultOf("fleet", [LOSS]), baseline];
  const [front, all] = [frontPage(EMPTY_PAGE, results), benchmarksPage(read("bench/README.md"), results)];
  assert.ok(front.includes("| Transactions | memory | 400 MB | other 1.0 | overhead: 4.0× the cost |"));
  assert.ok(all.includes("| memory | 400 MB (300–900) | 100 MB (90–110) | overhead: 4.0× the cost |"));
  assert.ok(all.includes("| writes | 400 /s (300–900) | 100 /s (90–110) | no overhead |"));
  for (const page of [front, all]) assert.match(page, /Of the 1 comparisons .* wins 0, loses 1 and ties 0\./);
});

test("the front page shows the row that was chosen when the result was measured", () => {
  const rows = [LOSS, { ...WIN, what: PRODUCTS["locks"]!.headline! }];
  const page = frontPage(EMPTY_PAGE, [{ ...resultOf("locks", rows), headline: LOSS.what }]);
  assert.deepEqual(page.match(/^\| .*\d.*/gm), ["| Lock on a cluster | memory | 400 MB | other 1.0 | 4.0× worse |"]);
});

test("a win and a loss by the same factor are dots at the same distance on opposite sides of a tie", () => {
  const dots = plot([resultOf("etcd", [WIN, TIE, LOSS])]).matchAll(/<circle cx="(\d+)"/g);
  const [win, tie, loss] = Array.from(dots, ([, x]) => Number(x));
  assert.ok(win! > tie!);
  assert.equal(win! - tie!, tie! - loss!);
});

test("a product's table goes between its own marks", () => {
  const page = benchmarksPage(read("bench/README.md"), [resultOf("serf", [LOSS])]);
  const [, block] = /<!-- bench serf -->(.*?)<!-- end -->/s.exec(page)!;
  assert.ok(block!.includes("| memory | 400 MB (300–900) | 100 MB (90–110) | 4.0× worse |"));
});

test("both pages show the results that summary.json keeps", () => {
  const results = JSON.parse(read("bench/summary.json")) as readonly Result[];
  // The formatter pads the tables with spaces and dashes.
  const unpadded = (page: string): string => page.replaceAll(/([ -])\1+/g, "$1");
  for (const [file, write] of Object.entries({ "README.md": frontPage, "bench/README.md": benchmarksPage })) {
    assert.equal(unpadded(read(file)), unpadded(write(read(file), results)));
  }
});

test("a missing peer, round or value is an error instead of a missing row", () => {
  const line = (rounds: object, isDetail = false) =>
    `${JSON.stringify({ what: "writes", unit: "/s", isDetail, rounds })}\n`;
  const peers = { other: "other 1.0" };
  const good = line({ Quorate: WIN.ours, other: WIN.theirs });
  assert.deepEqual(comparisonsIn(good + line({ Quorate: [1] }, true), peers), [WIN]);
  assert.throws(() => comparisonsIn(good, { ...peers, third: "third 1.0" }), /third 1.0 was not measured/);
  assert.throws(() => comparisonsIn(good + line({ Quorate: [1] }), peers), /no other system/);
  for (const ours of [undefined, [1], [1, 0], [1, Infinity]]) {
    assert.throws(() => comparisonsIn(line({ Quorate: ours, other: [1, 2] }), peers), /no positive value/);
  }
});
