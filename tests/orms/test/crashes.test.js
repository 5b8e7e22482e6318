/** Kills a process before and after each request of a transfer. Another instance's recovery must keep the sum. */

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { test } from "node:test";
import { promisify } from "node:util";

import { open, rows, setUp } from "./databases.js";

const NAMES = ["orders", "stock"];
const IS_MYSQL = !(await rows("stock", "SELECT version() AS name"))[0].name.includes("MariaDB");
const transfer = (...args) =>
  promisify(execFile)(process.execPath, ["--import=./resolve.js", "test/transfer.js", ...args]);
open();

// A database with deferrable constraints needs one more request for each transaction of the application.
const deferrable = (await rows("orders", "SELECT FROM pg_constraint WHERE condeferrable LIMIT 1")).length;

for (const decider of NAMES) {
  test(`with ${decider} deciding, each transfer ends in both databases or in neither`, async (t) => {
    const accounts = Array.from({ length: 30 }, (_, id) => `(${id}, 0)`);
    for (const name of NAMES) {
      await setUp(
        name,
        "CREATE TABLE balances (id int PRIMARY KEY, amount int)",
        `INSERT INTO balances VALUES ${accounts}`,
      );
      t.after(() => rows(name, "DROP TABLE balances"));
    }
    const requests = Number((await transfer(0, decider)).stdout);
    t.diagnostic(`${requests} requests`);
    // Bare two-phase commit needs 7 round trips in sequence. A slow prepare may add the claim.
    assert.ok(requests <= (IS_MYSQL ? 9 : 7) + deferrable + 1, `${requests} requests`);
    for (let request = 1; request <= requests; request++) {
      const kills = ["before", "after"].map((moment, index) => transfer(2 * request + index, decider, moment, request));
      await Promise.allSettled(kills);
    }
    // A prepared branch keeps its row locked, so these reads wait for recovery.
    const amounts = (name) => rows(name, "SELECT amount FROM balances ORDER BY id FOR UPDATE");
    const [paid, received] = (await Promise.all(NAMES.map(amounts))).map((all) =>
      all.map(({ amount }) => Math.abs(amount)),
    );
    assert.deepEqual(paid, received);
    // The outcome turns at the deciding request.
    assert.deepEqual([paid[2], paid[2 * requests + 1]], [0, 1]);
  });
}
