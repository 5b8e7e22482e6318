import assert from "node:assert/strict";
import { test } from "node:test";

import { Acceptor } from "./acceptor.ts";

const BALLOT = { round: 1, incarnation: 1, leader: "a" };

/** Returns an acceptor with fifty transactions of the coordinator a, whose floor has not risen. */
function stuckAcceptor(): Acceptor {
  const acceptor = new Acceptor();
  for (let i = 1; i <= 50; i++) acceptor.promise(`a.1.${i}`, ["a"], BALLOT);
  return acceptor;
}

test("while one coordinator's floor is stuck, another's ended transactions are removed without a scan", (t) => {
  const acceptor = stuckAcceptor();
  const stored = acceptor["transactions"];
  const scans = t.mock.method(stored, "keys");
  for (const incarnation of [1, 2]) {
    for (let i = 1; i <= 5; i++) {
      const tx = `b.${incarnation}.${i}`;
      acceptor.promise(tx, ["a"], BALLOT);
      // In the second incarnation, the floor passes five transactions at once.
      if (incarnation === 2 && i < 5) continue;
      acceptor.raiseFloor(tx, i + 1);
      assert.equal(stored.size, 50);
    }
  }
  assert.equal(scans.mock.callCount(), 0);
});

test("a floor that jumps far removes everything below it", () => {
  const acceptor = stuckAcceptor();
  acceptor.raiseFloor("a.1.900", 900);
  assert.equal(acceptor["transactions"].size, 0);
});
