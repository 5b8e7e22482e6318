import assert from "node:assert/strict";
import { test } from "node:test";

import { labelOf } from "@quorate/kernel/lock-queue";

import { entriesPrefix, lockNameOf } from "./lock-keys.ts";
import type { LockRequest } from "./backend.ts";

// During a deployment, two releases of the client run side by side. With different keys, both would get the same lock.
test("the keys of version 1 are those of the stored samples", () => {
  for (const [name, options, key] of [
    ["invoices", {}, "__quorate/locks/v1/invoices/lock-"],
    ["orders/7", { isShared: true }, "__quorate/locks/v1/orders%2F7/shared-"],
    ["100%", { permits: 5 }, "__quorate/locks/v1/100%25/permits-5-"],
    [".a.é\n", { lockDelayMs: 1000 }, "__quorate/locks/v1/%2Ea.é%0A/lock-delayed-"],
  ] as const) {
    const request = { permits: 1, isShared: false, lockDelayMs: 0, ...options } as LockRequest;
    assert.equal(entriesPrefix(name) + labelOf(request), key);
    assert.equal(lockNameOf(key), name);
  }
});
