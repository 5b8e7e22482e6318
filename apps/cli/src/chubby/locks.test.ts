import assert from "node:assert/strict";
import { test } from "node:test";

import { Chubby } from "@quorate/chubby/client";

import { ChubbyLocks } from "./locks.ts";

test("work that a jeopardy has stopped counts as a lost lock, even if the session has survived", async (t) => {
  const first = new AbortController();
  const lock = { isHeld: true, generation: 1, signal: first.signal };
  t.mock.method(Chubby.prototype, "lock", async () => lock);
  const locks = new ChubbyLocks({ endpoints: ["127.0.0.1:1"] });
  t.after(() => locks.close());
  const { signal } = new AbortController();
  const options = { ttlMs: undefined, lockDelayMs: 0, value: "", shared: false, ifFree: false, signal };
  const work = async (): Promise<void> => {
    first.abort();
    lock.signal = new AbortController().signal;
  };
  await assert.rejects(locks.hold("/locks/a", work, options), { code: "lost" });
});
