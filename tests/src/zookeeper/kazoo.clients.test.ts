/** The test suite of kazoo with threads: its clients and recipes. All but three tests run: those need Travis or Kerberos. */

import { test } from "node:test";

import { KAZOO_HANDLERS, KAZOO_TESTS, runKazooTests } from "./kazoo-suite.ts";

test("kazoo's own test suite passes", async (t) => {
  const others = KAZOO_HANDLERS.map((file) => `--ignore=${file}`);
  await runKazooTests(t, KAZOO_TESTS, ...others);
});
