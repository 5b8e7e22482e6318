import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

// With this option, Node keeps contexts by async hooks, in another field of a resource.
test("the tests of callbacks also pass with --no-async-context-frame", () => {
  const file = fileURLToPath(new URL("callbacks.test.js", import.meta.url));
  const { status, stdout } = spawnSync(process.execPath, ["--no-async-context-frame", file], { encoding: "utf8" });
  assert.equal(status, 0, stdout);
});
