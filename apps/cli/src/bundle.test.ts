import assert from "node:assert/strict";
import { test } from "node:test";
import type { Script } from "node:vm";

/** The exports of bin/bundle.mjs, which is plain JavaScript and has no type declarations. */
interface Bundles {
  readonly cacheOf: (name: string) => string | undefined;
  readonly compileBundle: (name: string, cache: string) => Script | undefined;
}

test("V8 accepts the code cache of the bundles, so that nodes start fast", async (t) => {
  const file = new URL("../bin/bundle.mjs", import.meta.url).href;
  const { cacheOf, compileBundle } = (await import(file)) as Bundles;
  if (process.env["NODE_OPTIONS"] !== undefined)
    return t.skip("NODE_OPTIONS can change flags of V8, which then needs another cache");
  for (const name of ["node", "commands"]) {
    const cache = cacheOf(name);
    if (cache === undefined) return t.skip("tsc has run since: npm test makes new bundles");
    assert.equal(compileBundle(name, cache)?.cachedDataRejected, false, name);
  }
});
