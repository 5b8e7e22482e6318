/**
 * Kills a process before and after each request of a transfer, with the ORM in the variable `ORM`. A transfer is an
 * entry in each database, so the bank keeps its sum if another instance's recovery leaves both entries or neither.
 */

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { test } from "node:test";
import { promisify } from "node:util";

import { assertItems, ids, IS_MYSQL, NAMES, open, rows } from "./databases.js";
import { DRIVERS } from "./orms.js";

const transfer = (...args) =>
  promisify(execFile)(process.execPath, ["--import=./resolve.js", "test/transfer.js", ...args]);
const isPlain = process.env.ORM === DRIVERS;

// The requests of the commit are the same for all ORMs, so only the plain drivers try both deciding databases.
for (const decider of isPlain ? NAMES : ["orders"]) {
  test(`with ${decider} deciding, each transfer ends in both databases or in neither`, async () => {
    open({});
    const requests = Number((await transfer(0, decider)).stdout);
    if (isPlain) assert.equal(requests, (IS_MYSQL ? 11 : 7) + (decider === "stock" ? 1 : 0));
    for (let request = 1; request <= requests; request++) {
      const kills = ["before", "after"].map((moment, index) => transfer(2 * request + index, decider, moment, request));
      await Promise.all(kills.map((kill) => assert.rejects(kill, { signal: "SIGKILL" })));
    }
    while ((await rows("stock", "XA RECOVER")).length + (await rows("orders", "TABLE pg_prepared_xacts")).length > 0);
    const paid = await ids("orders");
    await assertItems(paid);
    // The outcome turns at the deciding request, which comes before the last one.
    assert.deepEqual([paid.includes(2), paid.includes(2 * requests)], [false, true]);
  });
}
