import assert from "node:assert/strict";
import { test } from "node:test";

import { DatabaseBranch, type Vote } from "../participants/database-branch.ts";
import type { Branch } from "../participants/participant.ts";
import { endReadOnly, removeReadOnly } from "./read-only.ts";

test("a branch that has only read keeps its locks until the outcome is known", async () => {
  const settled: string[] = [];
  const branchOf = async (name: string, vote: Vote): Promise<Branch> => {
    const settle = async (outcome: string) => void settled.push(`${name} ${outcome}`);
    return Object.assign(Object.create(DatabaseBranch.prototype), { vote: () => vote, settle });
  };
  const votes = { reader: "unwritten", readOnly: "unwritable", writer: "written" } as const;
  const branches = new Map(Object.entries(votes).map(([name, vote]) => [name, branchOf(name, vote)]));
  const removed: Branch[] = [];
  const remaining = await removeReadOnly(branches, "writer", removed, () => false);
  assert.deepEqual([[...remaining.keys()], settled], [["writer"], []]);
  await endReadOnly(removed, "committed", Infinity);
  assert.deepEqual(settled, ["reader committed", "readOnly committed"]);
});
