import assert from "node:assert/strict";
import { test } from "node:test";

import { QuorumWatch } from "./quorum-watch.ts";

test("a lost quorum is logged once a minute and when the missing voters change, but a short election is not", () => {
  const lines: string[] = [];
  const log = (_facts: unknown, text?: string): void => void lines.push(text!);
  const status = { name: "etcd", leader: undefined as string | undefined, voters: ["a", "b", "c"] };
  const linkProblems = new Map([
    ["b", "connection refused"],
    ["c", "no answer"],
  ]);
  const groups = [{ status: () => status }];
  const watch = new QuorumWatch({ name: "a", logger: { warn: log, info: log }, groups, linkProblems });
  const after = (checks: number): readonly string[] => {
    for (let count = 0; count < checks; count++) watch.check();
    return lines.splice(0);
  };
  const lost =
    "etcd has no quorum: this node reaches 1 of 3 voters; b is missing (connection refused); c is missing (no answer)";
  assert.deepEqual(after(2), []);
  assert.deepEqual(after(60), [lost]);
  assert.deepEqual(after(1), [lost]);
  linkProblems.delete("b");
  assert.deepEqual(after(5), ["etcd has no leader: this node reaches 2 of 3 voters; c is missing (no answer)"]);
  status.leader = "b";
  assert.deepEqual(after(5), ["etcd has a leader again"]);
});
