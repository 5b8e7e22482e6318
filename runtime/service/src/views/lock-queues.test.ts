import assert from "node:assert/strict";
import { test } from "node:test";

import { LISTED_PARTICIPANTS } from "./lock-page.ts";
import { LockQueues } from "./lock-queues.ts";

/**
 * Builds the queue of one lock from entries such as `r2`. The number is the entry's position, and the letter `r` marks
 * a reader that shares the lock. The letter `s` marks the entry of a semaphore with two permits.
 */
function queued(...entries: readonly string[]): LockQueues {
  const locks = new LockQueues();
  for (const entry of entries) locks.enter("job", entry, Number(entry.slice(1)));
  return locks;
}

function lockOf(locks: LockQueues) {
  const modeOf = (entry: string) => ({ isShared: entry.startsWith("r"), permits: entry.startsWith("s") ? 2 : 1 });
  return locks.describe("job", modeOf, (name) => ({ name, owner: "" }));
}

function described(locks: LockQueues): string {
  const { mode, holders, waiters } = lockOf(locks);
  return [mode, ...[holders, waiters].map((all) => all.map(({ name }) => name).join(" "))].join(", ");
}

test("the oldest participant holds a lock, in whatever order a snapshot contains them", () => {
  for (const entries of ["w1 w2 w3", "w3 w1 w2", "w2 w3 w1"]) {
    assert.equal(described(queued(...entries.split(" "))), "exclusive, w1, w2 w3");
  }
});

test("the next holder is the oldest one that is left", () => {
  const locks = queued("w3", "w1", "w2");
  locks.leave("job", "w1");
  assert.equal(described(locks), "exclusive, w2, w3");
  locks.enter("job", "w4", 4);
  locks.leave("job", "w2");
  assert.equal(described(locks), "exclusive, w3, w4");
  for (const entry of ["w3", "w4"]) locks.leave("job", entry);
  assert.deepEqual([...locks.names()], []);
});

test("a holder that changes its entry keeps the lock", () => {
  const locks = queued("w1", "w2", "w3");
  locks.leave("job", "w1");
  locks.enter("job", "w1", 1);
  assert.equal(described(locks), "exclusive, w1, w2 w3");
});

test("shared entries hold a lock together, up to the first exclusive one", () => {
  assert.equal(described(queued("r1", "r2", "w3", "r4")), "shared, r1 r2, w3 r4");
  assert.equal(described(queued("r1", "r2")), "shared, r1 r2, ");
  assert.equal(described(queued("w1", "r2")), "exclusive, w1, r2");
});

test("each entry holds the lock by its own number of permits, as it does for the client", () => {
  assert.equal(described(queued("s1", "s2", "s3")), "shared, s1 s2, s3");
  assert.equal(described(queued("s1", "w2")), "shared, s1, w2");
  assert.equal(described(queued("w1", "s2", "s3")), "exclusive, w1, s2 s3", "a semaphore waits for a lock");
});

test("of a long queue, only the first participants are described", () => {
  const { waiters, more } = lockOf(queued(...Array.from({ length: 1000 }, (_, i) => `w${i}`)));
  assert.deepEqual([1 + waiters.length, more], [LISTED_PARTICIPANTS, 1000 - LISTED_PARTICIPANTS]);
});
