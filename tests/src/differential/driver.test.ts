import assert from "node:assert/strict";
import { test } from "node:test";

import { compareSeed, type Protocol } from "./driver.ts";

/** Servers that echo numbers. The faulty one answers 17 wrongly once it has received 4. */
const protocol: Protocol<number> = {
  generate: () => Array.from({ length: 30 }, (_, i) => i),
  play(endpoint, requests) {
    const isFaulty = endpoint === "faulty" && requests.includes(4);
    return Promise.resolve(requests.map((n) => ({ echo: isFaulty && n === 17 ? 0 : n })));
  },
};
const comparison = { protocol, ours: "faulty", originals: ["right"], known: [] };

test("a mismatch is shrunk to the requests that cause it", async () => {
  assert.equal(await compareSeed(comparison, 1), "seed 1: 17 .echo: Quorate 0, original 17\n  4\n  17");
});

test("a known mismatch, and a field on which the originals differ, are not reported", async () => {
  assert.equal(await compareSeed({ ...comparison, known: [/^17 \.echo/] }, 1), undefined);
  assert.equal(await compareSeed({ ...comparison, originals: ["right", "faulty"] }, 1), undefined);
});
