/**
 * Runs etcd's own end-to-end tests with `quorate etcd` as the binary. Exactly the tests that `tests/differences.yaml`
 * lists must fail. They use fixed ports on localhost: 2379, 2380, and ranges starting at 10000 and 20000.
 */

import assert from "node:assert/strict";
import { test } from "node:test";

import { COMMAND } from "@quorate/testkit/node-process";
import { installPeer } from "@quorate/testkit/peers/installed";

import { DIFFERENCES } from "../../differential/differences.ts";
import { runTest, suiteFile, testNames } from "./suite.ts";

installPeer("etcd-tests");
const names = await testNames();
/** For each test that is known to fail, a pattern that its output must match. */
const listed = new Map(
  DIFFERENCES["etcd"]!.flatMap(({ e2e }) => e2e?.tests.map((name) => [name, e2e.output] as const) ?? []),
);

test("etcd has all the tests that are listed as failing", () => {
  const unknown = [...listed.keys()].filter((name) => !names.includes(name));
  assert.deepEqual(unknown, []);
});

for (const name of names) {
  const expected = listed.get(name);
  test(expected === undefined ? name : `${name} fails as listed`, async (t) => {
    const { result, output } = await runTest(name, [process.execPath, COMMAND, "etcd"]);
    if (expected !== undefined) {
      assert.equal(result, "failed");
      assert.match(output, new RegExp(expected));
    } else if (result === "skipped") t.skip("etcd's test has skipped itself");
    else if (result === "failed") {
      // Run the test against the real etcd too, because a port in use or a busy machine would make that fail as well.
      const original = await runTest(name, [suiteFile("bin/etcd")]);
      assert.fail(`it has failed, and with the real etcd it has ${original.result}:\n${output}`);
    }
  });
}
