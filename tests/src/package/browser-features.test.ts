import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";

/**
 * The features that the compiler allows in a host package, although the oldest browsers that
 * docs/reference/platforms.md names lack them. Parts of those packages are bundled for browsers, and only the bundles
 * show which.
 */
const TOO_NEW = /\.getOrInsert(Computed)?\b|\bMath\.sumPrecise\b|\bIterator\.concat\b|\bJSON\.(rawJSON|isRawJSON)\b/g;

for (const folder of ["dist/browser", "dist/site"]) {
  test(`${folder} calls no feature of ES2026 that a supported browser lacks`, () => {
    const cwd = path.join(import.meta.dirname, "../../..", folder);
    const files = fs.globSync("**/*.js", { cwd });
    assert.ok(files.length > 0, `${folder} has been built`);
    const calls = files.flatMap((file) => {
      const code = fs.readFileSync(path.join(cwd, file), "utf8");
      return Array.from(code.matchAll(TOO_NEW), ([name]) => `${file}: ${name}`);
    });
    assert.deepEqual(calls, []);
  });
}
