import assert from "node:assert/strict";
import { test } from "node:test";

import { chainKindOf } from "./settings.ts";

test("with --validators, the default chain is proof of authority instead of a development chain", () => {
  assert.equal(chainKindOf({ chain: "", validators: [] }), "dev");
  assert.equal(chainKindOf({ chain: "", validators: ["0x01"] }), "proof-of-authority");
  assert.equal(chainKindOf({ chain: "dev", validators: ["0x01"] }), "dev");
});
