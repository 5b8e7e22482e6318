/** Runs the Vitest examples of docs/guides/testing-failover.md with Vitest, from the packed package. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";

import { peerFile } from "@quorate/testkit/peers/installed";

import { filesOf } from "./documented-code.ts";
import { InstalledPackage } from "./installed-package.ts";

test("the failover page's tests pass in Vitest", async (t) => {
  const installed = new InstalledPackage();
  t.after(() => installed.remove());
  await installed.install();
  const vitest = peerFile("tools", "node_modules/vitest");
  fs.symlinkSync(vitest, path.join(installed.directory, "node_modules/vitest"));
  for (const page of ["testing-failover", "leader-election"]) {
    for (const [file, code] of filesOf(`docs/guides/${page}.md`)) installed.write(file, code);
  }
  const report = await installed.succeeds(`NO_COLOR=1 HOST=127.0.0.1 node ${vitest}/vitest.mjs run`);
  assert.match(report, /Tests +3 passed \(3\)/);
});
