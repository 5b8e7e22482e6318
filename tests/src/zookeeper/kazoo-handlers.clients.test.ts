/** The test suite of kazoo with eventlet and gevent, which repeats the tests of clients. */

import { test } from "node:test";

import { KAZOO_HANDLERS, runKazooTests } from "./kazoo-suite.ts";

test("kazoo's own test suite passes with other handlers", async (t) => {
  await runKazooTests(t, ...KAZOO_HANDLERS);
});
