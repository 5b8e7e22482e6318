/** Runs the tests of the project in `tests/orms`, which is installed apart from the workspaces, on one pair of servers. */

import assert from "node:assert/strict";
import { after, before, test } from "node:test";

import { MariaDbServer } from "@quorate/testkit/peers/mariadb";
import { PostgresServer } from "@quorate/testkit/peers/postgres";

import { OrmProject } from "./orm-project.ts";
import { addressOf } from "./sql.ts";

const DEADLINE_MS = 280_000;
const FILES = {
  pools: "the pools send the queries of a run to its branch",
  orms: "seven ORMs commit, abort, nest and retry within a run",
  differential: "concurrent programs have the same outcomes inside and outside a run",
  generated: "generated programs have the same results inside and outside a run",
  tenants: "settings, roles, triggers and errors behave within a run as they do outside",
  crashes: "a bank keeps its sum if its process is killed before or after any request",
  semantics: "hooks, nested runs, timeouts and replicas work within a run",
  queues: "job queues enqueue atomically with a write to another database",
};

const postgres = new PostgresServer();
const mariadb = new MariaDbServer();
const project = new OrmProject();

before(() => Promise.all([postgres.start(["deadlock_timeout=20ms"]), mariadb.start()]));

after(async () => {
  await Promise.all([postgres.remove(), mariadb.remove()]);
  project.remove();
});

for (const [file, title] of Object.entries(FILES)) {
  test(title, async (t) => {
    const program = project.start(["--test-force-exit", `test/${file}.test.js`], {
      ORDERS_URL: addressOf(postgres),
      STOCK_URL: addressOf(mariadb),
      STOCK_ADMIN_URL: addressOf({ url: mariadb.adminUrl, password: mariadb.password }),
      // Use a time zone other than UTC. If two connections were configured differently, their timestamps would then
      // disagree and the tests would notice.
      TZ: "America/New_York",
    });
    t.after(() => program.kill());
    const { status, stdout, stderr } = await program.complete("", DEADLINE_MS);
    assert.equal(status, 0, stdout + stderr);
  });
}
