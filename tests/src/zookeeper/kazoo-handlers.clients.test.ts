/** Runs the part of kazoo's test suite that repeats its client tests with the eventlet and gevent handlers. */

import { test } from "node:test";

import { KAZOO_HANDLERS, runKazooTests } from "./kazoo-suite.ts";

test("kazoo's own test suite passes with other handlers", async (t) => {
  await runKazooTests(t, ...KAZOO_HANDLERS);
});
