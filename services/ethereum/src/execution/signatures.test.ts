import assert from "node:assert/strict";
import { test } from "node:test";

import { hasNativeRecovery } from "./signatures.ts";

/** The package has no binary for some other platforms. */
const ON_LINUX_X64 = { skip: process.platform !== "linux" || process.arch !== "x64" };

// Without the bindings, a node would still work, but would recover keys much more slowly.
test("the native bindings of secp256k1 are found", ON_LINUX_X64, () => {
  assert.ok(hasNativeRecovery());
});
