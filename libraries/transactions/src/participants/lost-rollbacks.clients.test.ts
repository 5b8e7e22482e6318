/**
 * Tests rollbacks that MariaDB loses if they arrive while the session that prepared the branch is closing. The tests
 * reset the session instead, which keeps it in that same state, so they do not depend on timing.
 */

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { messageOf } from "@quorate/kernel";
import { until } from "@quorate/testkit/wait";

import { newTx } from "../observer.fixture.ts";
import type { MariaDbBranch } from "./mariadb-branch.ts";
import {
  admin,
  countItems,
  observer,
  onlyMariaDb,
  participant,
  prepared,
  resetSession,
  server,
  untilNothingIsInDoubt,
} from "./mariadb.fixture.ts";
import { MariaDbParticipant } from "./mariadb.ts";

async function closing(t: TestContext, tx: string): Promise<MariaDbBranch> {
  const branch = await prepared(tx);
  t.after(() => branch.abandon());
  await resetSession(branch);
  return branch;
}

/** Lets the session close, and waits until recovery has released the locks of the branch. */
async function assertRecovers(tx: string, branch: MariaDbBranch): Promise<void> {
  branch.abandon();
  await observer.abort(tx);
  await admin.query("INSERT INTO items VALUES ('lamp', 2)");
  await untilNothingIsInDoubt();
  assert.deepEqual([await countItems(), (await participant.committed([tx])).size], [1, 0]);
}

test("a lost rollback is listed and repeated until its locks are free", onlyMariaDb, async (t) => {
  const tx = newTx();
  const branch = await closing(t, tx);
  await assert.rejects(participant.settle(tx, "aborted"), /answered OK and rolled back nothing/);
  assert.deepEqual(await participant.inDoubt(), [tx]);
  await until("the second rollback is lost, too", async () => {
    const problem = await participant.settle(tx, "aborted").then(() => "", messageOf);
    return problem.includes("rolled back nothing");
  });
  await assertRecovers(tx, branch);
});

test("a rollback is repeated if its marker row cannot be read", onlyMariaDb, async (t) => {
  const tx = newTx();
  const branch = await closing(t, tx);
  // Locking the marker table would wait for the prepared branch. So make the table unreadable in another way: give the
  // participant a database that lacks it.
  await admin.query("CREATE DATABASE empty");
  await admin.query("GRANT ALL ON empty.* TO bank");
  const { url, password } = server;
  const options = { name: "stock", url: url.replace(/bank$/, "empty"), password, connections: 1 };
  const blind = new MariaDbParticipant(options);
  t.after(() => blind.close());
  await blind.settle(tx, "aborted");
  assert.deepEqual(await participant.inDoubt(), [tx]);
  await assertRecovers(tx, branch);
});
