import assert from "node:assert/strict";
import { spawnSync } from "node:child_process";
import { test } from "node:test";
import { fileURLToPath } from "node:url";

import { BUGS } from "./bugs.fixture.ts";

const RUNNER = fileURLToPath(new URL("run.fixture.js", import.meta.url));

for (const [index, { sentence, recipe, symptom }] of BUGS.entries()) {
  test(`the simulation of ${recipe} finds a planted bug: ${sentence}`, () => {
    const args = [RUNNER, recipe, "--seeds", "2000", "--bug", String(index)];
    const { stderr } = spawnSync(process.execPath, args, { encoding: "utf8" });
    assert.match(stderr, /SimulationFailure/);
    assert.match(stderr, symptom);
  });
}
