/** Runs the tests of the project in `tests/orms`, which is installed apart from the workspaces, on one pair of servers. */

import assert from "node:assert/strict";
import { cpSync, mkdtempSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { after, before, test } from "node:test";

import { peerFile } from "@quorate/testkit/peers/installed";
import { MariaDbServer } from "@quorate/testkit/peers/mariadb";
import { PostgresServer } from "@quorate/testkit/peers/postgres";
import { run } from "@quorate/testkit/programs";

const CLONE = new URL("../../../", import.meta.url);
const DEADLINE_MS = 280_000;
const FILES = {
  pools: "the pools send the queries of a run to its branch",
  orms: "seven ORMs commit, abort, nest and retry within a run",
  queues: "job queues enqueue atomically with a write to another database",
};

const postgres = new PostgresServer();
const mariadb = new MariaDbServer();
const directory = mkdtempSync(path.join(tmpdir(), "quorate-orms-"));

before(async () => {
  cpSync(new URL("tests/orms", CLONE), directory, { recursive: true });
  symlinkSync(peerFile("orms", "node_modules"), path.join(directory, "node_modules"));
  await Promise.all([postgres.start(["deadlock_timeout=20ms"]), mariadb.start()]);
});

after(async () => {
  await Promise.all([postgres.remove(), mariadb.remove()]);
  rmSync(directory, { recursive: true });
});

for (const [file, title] of Object.entries(FILES)) {
  test(title, async () => {
    const environment = [
      `QUORATE_CLONE=${CLONE.href}`,
      `ORDERS_URL=${addressOf(postgres)}`,
      `STOCK_URL=${addressOf(mariadb)}`,
      // Values of time must not depend on the options that only one of two connections has.
      "TZ=America/New_York",
    ];
    const node = [
      peerFile("node-24", "env/bin/node"),
      "--import=./resolve.js",
      "--test-force-exit",
    ];
    const args = [
      "-C",
      directory,
      "-u",
      "NODE_TEST_CONTEXT",
      ...environment,
      ...node,
      `test/${file}.test.js`,
    ];
    const { status, stdout, stderr } = await run("env", args, "", DEADLINE_MS);
    assert.equal(status, 0, stdout + stderr);
  });
}

function addressOf({ url, password }: PostgresServer | MariaDbServer): string {
  return Object.assign(new URL(url), { password }).href;
}
