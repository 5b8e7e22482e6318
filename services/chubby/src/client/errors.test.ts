import assert from "node:assert/strict";
import { test } from "node:test";

import { QuorateError } from "@quorate/calls";

import { ChubbyError, refusal } from "./errors.ts";

test("a change may have been executed if the session expired before its answer", async () => {
  const call = (name: string) => Promise.reject(refusal(name, "expired", "the session has ended"));
  await assert.rejects(call("set"), { code: "refused", outcome: "unknown" });
  await assert.rejects(call("get"), { code: "refused", outcome: "never" });
});

test("a ChubbyError is a QuorateError, and not the reverse", () => {
  assert.ok(new ChubbyError("busy", "") instanceof QuorateError);
  assert.ok(!(new QuorateError("busy", "") instanceof ChubbyError));
});
