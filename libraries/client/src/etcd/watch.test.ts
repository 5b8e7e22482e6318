import assert from "node:assert/strict";
import { test } from "node:test";

import { Backoff } from "@quorate/calls";

import type { Endpoints } from "./endpoints.ts";
import { follow } from "./watch.ts";

test("a watch that is stopped while it connects leaves no stream open", async (t) => {
  const cancel = t.mock.fn();
  const stream = () => Promise.resolve({ cancel });
  // A stub with only the members that a watch uses before it sends a request.
  const endpoints = { timeoutMs: 1000, backoff: () => new Backoff(1), stream } as unknown as Endpoints;
  const stopping = new AbortController();
  const first = follow(endpoints, "a", { signal: stopping.signal }).next();
  stopping.abort();
  assert.ok((await first).done);
  assert.equal(cancel.mock.callCount(), 1);
});
