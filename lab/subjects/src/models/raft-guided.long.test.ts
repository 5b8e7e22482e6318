import assert from "node:assert/strict";
import { test } from "node:test";

import { Path } from "@quorate/lab/checker";

import { raftBugs } from "../raft/bugs.ts";
import { RAFT_GUIDED, searchGuided } from "./raft-guided.ts";
import type { CreateRaft } from "./raft.ts";

/** Returns a function that creates Raft with the named bug planted. */
function planted(name: string): CreateRaft {
  const found = raftBugs.find(({ bug }) => bug.name === name);
  assert.ok(found, `the exam has no ${name}`);
  return (config) => found.make(config);
}

/**
 * The planted bug with the slowest search. Quick test runs skip it, because the simulator's tests also find that bug.
 */
const LONG = "campaigns-before-durable";
const isLong = Number(process.env["QUORATE_SEEDS"] ?? 20) >= 20;

for (const search of RAFT_GUIDED.filter(({ name }) => isLong || name !== LONG)) {
  test(`${search.name}: the bug is found, and its run can be replayed`, () => {
    const create = planted(search.bug);
    const { states, violation } = searchGuided(search, { maxStates: 1_000_000 }, create);
    assert.ok(violation, `not found in ${states} states`);
    const expected =
      search.bug === "ignores-the-senders-term"
        ? /raft-I5: committed entries are never replaced/
        : /^(raft-I8: n2 leads term \d without|raft-R16:) entry 2 of term 1/;
    assert.match(violation.invariant, expected);
    const path = Path.along(search.model(create), violation.trace);
    assert.equal(path.broken, violation.invariant);
    if (process.env["QUORATE_TRACES"] === undefined) return;
    console.log([violation.invariant, ...violation.lines].join("\n  "));
  });

  test(`${search.name}: the production class passes`, () => {
    const { violation, states, coverage } = searchGuided(search, { maxStates: 50_000 });
    assert.equal(violation, undefined);
    assert.ok(states > 10_000 || coverage !== "stopped");
  });
}
