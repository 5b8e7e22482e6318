/**
 * Runs the tests of the project in `tests/orms`, which is installed apart from the workspaces, on one pair of servers.
 */

import assert from "node:assert/strict";
import { after, before, test, type TestContext } from "node:test";

import { MariaDbServer } from "@quorate/testkit/peers/mariadb";
import { PostgresServer } from "@quorate/testkit/peers/postgres";

import { OrmProject } from "./orm-project.ts";
import { addressOf } from "./sql.ts";

const DEADLINE_MS = 600_000;
const ORMS = ["pg and mysql2", "Drizzle", "Prisma 7", "Prisma 8", "Kysely", "Knex", "TypeORM", "Sequelize", "MikroORM"];
const FILES = {
  orms: "each ORM's transactions commit, abort and retry together",
  generated: "generated programs have the same results in a run as in the ORM's ordinary transaction",
  sessions: "a run refuses what it cannot enlist, and leaves the application's sessions as they were",
  ambient: "the methods of both libraries for @Transactional() join a run",
  entities: "entities are saved as in an ordinary transaction, also by hooks, and a retry loads them again",
  semantics: "hooks, nested runs and timeouts work within a run",
  hooks: "an ORM's hook reaches another database through afterCommit, and its errors say so",
  connections: "a run skips the dead connections of its pools",
  "private-members": "the drivers and ORMs still have the private members that we use",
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
  test(title, (t) => runFile(t, file));
}

for (const orm of ORMS) {
  test(`with ${orm}, a bank keeps its sum if its process is killed before or after any request`, (t) =>
    runFile(t, "crashes", orm));
}

async function runFile(t: TestContext, file: string, orm = ""): Promise<void> {
  const program = project.start(["--test-force-exit", `test/${file}.test.js`], {
    ORDERS_URL: addressOf(postgres),
    STOCK_URL: addressOf(mariadb),
    STOCK_ADMIN_URL: addressOf({ url: mariadb.adminUrl, password: mariadb.password }),
    ORM: orm,
  });
  t.after(() => program.kill());
  const { status, stdout, stderr } = await program.complete("", DEADLINE_MS);
  assert.equal(status, 0, stdout + stderr);
}
