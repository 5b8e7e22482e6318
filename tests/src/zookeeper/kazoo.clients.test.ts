/**
 * Runs kazoo's own tests of its clients and recipes, with its threading handler. Only three tests are skipped, because
 * they need Travis or Kerberos.
 */

import { test } from "node:test";

import { KAZOO_HANDLERS, KAZOO_TESTS, runKazooTests } from "./kazoo-suite.ts";

test("kazoo's own test suite passes", async (t) => {
  const others = KAZOO_HANDLERS.map((file) => `--ignore=${file}`);
  await runKazooTests(t, KAZOO_TESTS, ...others);
});
