import assert from "node:assert/strict";
import { test } from "node:test";

import { Contender, Contention } from "./contender.ts";
import { Transaction } from "./transaction.ts";

type Name = "outer" | "inner";

/**
 * Ends the transactions of two ORMs that keep changes in memory. The before-commit hook of `hooked` changes an entity
 * of `changed`. Resolves to the number of changes that were never saved.
 */
async function endWithHook(hooked: Name, changed: Name): Promise<number> {
  const unsaved = { outer: 0, inner: 0 };
  const orms = (["outer", "inner"] as const).map((name) => ({
    name,
    adapter: { unsaved: () => unsaved[name], flush: async () => void (unsaved[name] = 0) },
  }));
  // The casts are safe because the votes use nothing else.
  const tx = new Transaction({ orms } as never, { contender: new Contender(new Contention()) } as never);
  for (const { name } of orms) {
    tx.enlistments.push({ endFunction: async () => void (name === hooked && unsaved[changed]++) } as never);
  }
  await tx["flush"]({} as never, tx.job.orms);
  await tx["collectVotes"]({} as never);
  return unsaved.outer + unsaved.inner;
}

test("a hook's change to an earlier database's entity is saved, and one to a later database's fails the run", async () => {
  assert.equal(await endWithHook("inner", "outer"), 0);
  await assert.rejects(endWithHook("outer", "inner"), /changed entities after the end of their transaction in inner/);
});
