import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { test } from "node:test";

test("the build loads the EVM library's ES modules, which are faster than its CommonJS files", () => {
  const load = createRequire(new URL("../../../dist/", import.meta.url));
  load("./chunk-curve-modules.js");
  const formats = Object.keys(load.cache).flatMap((file) => /@ethereumjs.\w+.dist.(\w+)/.exec(file)?.[1] ?? []);
  assert.deepEqual([...new Set(formats)], ["esm"]);
});
