import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";

import { spread } from "./spread.ts";

/** Returns each member's clients, and the most loads that ran at once. */
async function sharesOf(members: number, clients: number): Promise<{ shares: number[]; atOnce: number }> {
  let [running, atOnce] = [0, 0];
  const shares = await spread(members, clients, async (share) => {
    atOnce = Math.max(atOnce, ++running);
    await nextTurn();
    running--;
    return share.clients;
  });
  return { shares, atOnce };
}

test("many clients are divided evenly, and call all members at once", async () => {
  assert.deepEqual(await sharesOf(3, 64), { shares: [21, 21, 22], atOnce: 3 });
});

test("a lone client visits each member in turn", async () => {
  assert.deepEqual(await sharesOf(3, 1), { shares: [1, 1, 1], atOnce: 1 });
});
