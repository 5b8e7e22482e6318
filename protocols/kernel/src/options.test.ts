import assert from "node:assert/strict";
import { test } from "node:test";

import { checkOptionNames, checkWholeNumber } from "./options.ts";
import { didYouMean, suggestion } from "./suggest.ts";

const KNOWN = { ttlMs: true, tls: true, signal: true } as const;

test("an unknown option is a TypeError that suggests the nearest name", () => {
  checkOptionNames({ ttlMs: 1, signal: undefined }, KNOWN);
  assert.throws(() => checkOptionNames({ tsl: undefined }, KNOWN), {
    name: "TypeError",
    message: "tsl is not an option (did you mean tls?); the options are: ttlMs, tls, signal",
  });
  assert.throws(() => checkOptionNames({ ttl: 30 }, KNOWN), /did you mean ttlMs, in milliseconds/);
  assert.throws(() => checkOptionNames({ toString: 1 }, KNOWN, "lease"), /lease\.toString is not an option;/);
});

test("options that are not an object are a TypeError", () => {
  for (const options of [5, "a", null, [], undefined, AbortSignal.abort(), new Map()]) {
    assert.throws(() => checkOptionNames(options, KNOWN), { name: "TypeError", message: /must be an object/ });
  }
});

test("a count of the wrong type is a TypeError, and one outside its range is a RangeError", () => {
  for (const value of [undefined, 1, 3]) checkWholeNumber("n", value, 1, 3);
  for (const value of [0, 4, 1.5, NaN]) assert.throws(() => checkWholeNumber("n", value, 1, 3), RangeError);
  assert.throws(() => checkWholeNumber("n", "2", 1), {
    name: "TypeError",
    message: 'n is "2", but must be a whole number of at least 1',
  });
});

test("suggestions are made for typing errors only", () => {
  const words = ["status", "members", "serve", "up"];
  assert.equal(suggestion("statsu", words), "status");
  assert.equal(suggestion("servr", words), "serve");
  assert.equal(suggestion("backup", words), undefined);
  assert.equal(didYouMean("memebrs", words), " (did you mean members?)");
  assert.equal(didYouMean("xyzzy", words), "");
});
