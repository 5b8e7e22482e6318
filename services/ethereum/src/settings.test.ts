import assert from "node:assert/strict";
import { test } from "node:test";

import { chainKindOf } from "./settings.ts";

test("a single founder with validators, as after recover, serves no chain for development", () => {
  assert.equal(chainKindOf({ chain: "", validators: [] }, 1), "dev");
  assert.equal(chainKindOf({ chain: "", validators: ["0x01"] }, 1), "proof-of-authority");
  assert.equal(chainKindOf({ chain: "", validators: [] }, 3), "proof-of-authority");
});
