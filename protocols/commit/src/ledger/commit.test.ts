import assert from "node:assert/strict";
import { test } from "node:test";

import { Commit, type CommitDriver } from "./commit.ts";
import { branchId, txIdOf } from "./names.ts";
import { TestInstance } from "./instance.fixture.ts";
import { DatabaseRecovery } from "./recovery/database-recovery.ts";
import { RECOVERY_DEFAULTS } from "./recovery/options.ts";
import type { Resource, ResourceBranch } from "./resource.ts";
import { Future, start } from "./task.ts";

test("the deciding branch takes its claim (an advisory lock) only if the prepares are slow", () => {
  const claimsAfter = (prepareMs: number): number => {
    const instance = new TestInstance();
    const prepared = new Future<void>();
    let claims = 0;
    const branch = { prepare: () => prepared, commit: () => {}, claim: () => Future.of(void claims++) };
    // The casts are safe because a prepare uses nothing else.
    const branches = new Map(["orders", "stock"].map((name) => [name, Future.of(branch as unknown as ResourceBranch)]));
    const attempt = { id: instance.newTx("1"), decidedBy: "orders", databases: [], deadlineMs: 9000, branches };
    start(new Commit(attempt, { timers: instance } as unknown as CommitDriver).prepare());
    instance.pass(prepareMs);
    prepared.resolve();
    instance.pass(1000);
    return claims;
  };
  assert.deepEqual([claimsAfter(0), claimsAfter(500)], [0, 1]);
});

test("the last database commits first, and each of the others only when the one after it has answered", () => {
  const instance = new TestInstance();
  const [databases, answers] = [["a", "b", "c"], new Map<string, Future<unknown>>()];
  const ask = (name: string) => () => answers.set(name, new Future()).get(name);
  const branchAt = (name: string) => ({ prepare: () => Future.of(undefined), commit: ask(name), settle: ask(name) });
  // The casts are safe because a commit without faults uses nothing else.
  const branches = new Map(databases.map((name) => [name, Future.of(branchAt(name) as unknown as ResourceBranch)]));
  const attempt = { id: instance.newTx("1"), decidedBy: "c", databases, deadlineMs: 9000, branches };
  const commit = new Commit(attempt, { timers: instance } as unknown as CommitDriver);
  start(commit.prepare());
  start(commit.decide());
  for (const asked of ["c", "cb", "cba"]) {
    assert.equal([...answers.keys()].join(""), asked);
    answers.get(asked.at(-1)!)!.resolve("committed");
  }
});

test("recovery aborts a transaction without a claim only once two polls have seen its branch", () => {
  const instance = new TestInstance();
  const tx = branchId(txIdOf({ ledger: "ledger001", deadlineMs: instance.wallMs() + 60_000 }, "1"), "orders");
  let refusals = 0;
  const database: Partial<Resource> = {
    inDoubt: () => Future.of([tx]),
    committed: () => Future.of(new Set()),
    isClaimed: () => Future.of(false),
    decide: () => (refusals++, Future.of("aborted")),
    settle: () => Future.of(undefined),
  };
  const recovery = new DatabaseRecovery({
    ...RECOVERY_DEFAULTS,
    timers: instance,
    participants: { names: ["stock"], get: () => Future.of(database as Resource) },
    isTemporary: () => false,
    isUsed: () => false,
    onEvent: () => {},
  });
  recovery.tick();
  assert.equal(refusals, 0);
  instance.pass(RECOVERY_DEFAULTS.intervalMs);
  recovery.tick();
  assert.equal(refusals, 1);
});
