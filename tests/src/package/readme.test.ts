/** Checks that the README's evidence has the figures of the pages that it links to. */

import assert from "node:assert/strict";
import fs from "node:fs";
import { test } from "node:test";

const read = (file: string): string => fs.readFileSync(new URL(`../../../${file}`, import.meta.url), "utf8");

test("the README's evidence agrees with the pages that it cites", () => {
  const claims: readonly (readonly [page: string, source: RegExp, claim: string])[] = [
    [
      "reference/faults",
      /Of (\d+) cells, Quorate does better in (\d+), .*? worse in (\d+)/,
      "Of [$1 cases](docs/reference/faults.md), Quorate does better in $2, and worse in $3.",
    ],
    [
      "reference/etcd-compatibility",
      /Of the (\d+) tests, (\d+) pass/,
      "[$2 of etcd 3.4's $1 end-to-end tests for the v3 API]",
    ],
    ["guides/ethereum", /passes (\d+) of the (\d+) \[public/, "[$1 of Ethereum's $2 JSON-RPC tests]"],
    ["../bench/README", /([\d,]+) real members form one cluster/, "[$1 real members]"],
  ];
  for (const [page, source, claim] of claims) {
    const [sentence] = source.exec(read(`docs/${page}.md`)) ?? assert.fail(`${page} lacks ${source}`);
    const expected = sentence.replace(source, claim);
    assert.ok(read("README.md").includes(expected), `the README should say: ${expected}`);
  }
});

test("the README and the first steps have the same cron job", () => {
  const [text] = /await q\.every[^`]*/.exec(read("README.md"))!;
  assert.ok(read("package/README.md").includes(text), text);
});
