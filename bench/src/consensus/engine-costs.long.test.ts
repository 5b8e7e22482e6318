import assert from "node:assert/strict";
import { test } from "node:test";

import { type Cost, costOf, everyLoad } from "./engine-costs.ts";
import { theoryOf } from "./engine-theory.ts";

for (const load of everyLoad()) {
  const { engine, nodes, outstanding, pace } = load;
  test(`${engine} has the theoretical cost for ${outstanding} commands, ${pace}, ${nodes} nodes`, () => {
    const { bytes, ...counts } = costOf(load);
    const { bytes: most, ...expected } = theoryOf(load);
    // The counts must match exactly. A lower count would mean that a follower, a disk write or a response was skipped.
    assert.deepEqual(counts, expected);
    assert.ok(bytes <= most, `${bytes} bytes, at most ${most}`);
  });
}

test("repeated runs have the same cost", () => {
  const load = { engine: "raft", nodes: 5, outstanding: 64, pace: "pipelined" } as const;
  assert.deepEqual<Cost>(costOf(load), costOf(load));
});
