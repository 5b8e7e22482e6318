/** XA statements that MariaDB refuses, or MySQL in the suite `mysql`. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { messageOf } from "@quorate/kernel";
import { until } from "@quorate/testkit/wait";

import { newId, newTx } from "../observer.fixture.ts";
import {
  admin,
  countItems,
  observer,
  onlyMariaDb,
  participant,
  prepared,
  rows,
  untilNothingIsInDoubt,
} from "./mariadb.fixture.ts";

const limits = { lockMs: 30_000, idleMs: 60_000 };
const ENDED = /^stock: a transaction of this name has already committed or aborted/;
const USED_TWICE = /^stock: the name of the transaction is already in use/;

test("a read-only server keeps an aborted branch prepared until it is writable", onlyMariaDb, async (t) => {
  const tx = newTx();
  (await prepared(tx)).abandon();
  await admin.query("SET GLOBAL read_only = 1");
  t.after(() => admin.query("SET GLOBAL read_only = 0"));
  await observer.abort(tx);
  await until("the server has refused a rollback", async () => {
    const problem = await participant.settle(tx, "aborted").then(() => "", messageOf);
    return problem.includes("read-only; recovery will end the branch once");
  });
  await until("recovery has tried it, too", () => observer.recovery.healthOf("stock").isUp === false);
  const [found] = (await observer.list()).transactions;
  assert.deepEqual([found?.tx, found?.state, found?.branches[0]?.state], [tx, "aborted", "prepared"]);
  await admin.query("SET GLOBAL read_only = 0");
  await untilNothingIsInDoubt();
  assert.deepEqual([await countItems(), await rows("XA RECOVER")], [0, []]);
  // If the branch still held its lock, this insert would block.
  await admin.query("INSERT INTO items VALUES ('lamp', 2)");
});

test("the name of an open or prepared branch is refused, and that branch still commits", async (t) => {
  const tx = newTx();
  const first = await participant.begin(tx, limits);
  t.after(() => first.abandon());
  const useAgain = () => participant.begin(tx, limits);
  await first.write("INSERT INTO items VALUES ('lamp', 1)");
  await assert.rejects(useAgain(), { message: USED_TWICE });
  await first.prepare();
  await assert.rejects(useAgain(), { message: USED_TWICE });
  await first.settle("committed");
  assert.equal(await countItems(), 1);
});

test("a branch with the name of a committed one can neither prepare nor commit", async (t) => {
  const [followed, decided] = [newTx(), newId()];
  await (await prepared(followed)).settle("committed");
  await (await participant.begin(decided, limits)).commit();
  for (const [end, tx] of [
    ["prepare", followed],
    ["commit", decided],
  ] as const) {
    const second = await participant.begin(tx, limits);
    t.after(() => second.abandon());
    await second.write("INSERT INTO items VALUES ('chair', 1)");
    await assert.rejects(second[end](), { message: ENDED });
    await second.settle("aborted");
  }
  assert.deepEqual([await countItems(), [...(await participant.committed([followed]))]], [1, [followed]]);
});
