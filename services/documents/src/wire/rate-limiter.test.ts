import assert from "node:assert/strict";
import { test } from "node:test";

import { RateLimiter } from "./rate-limiter.ts";

test("a client may send many messages at once, and then as many as the rate allows", () => {
  const limiter = new RateLimiter(100);
  let now = 5000;
  for (let i = 0; i < 1000; i++) assert.equal(limiter.count(20, now), 0);
  let sent = 0;
  for (const end = now + 60_000; now < end; sent++) now += limiter.count(20, now);
  assert.ok(sent >= 5990 && sent <= 6010, `${sent} in a minute`);
  assert.ok(limiter.count(1 << 20, now) > 2000, "a long message counts as several");
});
