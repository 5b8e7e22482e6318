/**
 * Which versions of our tables a starting instance accepts. libraries/client/src/store/upgrade.clients.test.ts tests an
 * upgrade under load.
 */

import assert from "node:assert/strict";
import { test } from "node:test";

import { checkParticipant } from "./check.ts";
import { administer, createDatabase, SERVERS, urlOf } from "./databases.fixture.ts";
import { withPassword } from "./participant.ts";
import { TRANSACTION_TABLES } from "./schema.ts";

for (const type of ["postgres", "mariadb"] as const) {
  test(`${type}: a release upgrades the tables of the one before, which goes on working, and the one before that is refused`, async (t) => {
    await createDatabase(type, "versions");
    const url = withPassword(urlOf(type, "versions"), SERVERS[type].password);
    const { version } = TRANSACTION_TABLES;
    t.after(() => void Object.assign(TRANSACTION_TABLES, { version }));
    /**
     * Starts an instance of a later release, and returns the tables' version afterwards. Both are relative to this
     * release.
     */
    const start = async (later: number): Promise<number> => {
      Object.assign(TRANSACTION_TABLES, { version: version + later });
      await checkParticipant({ name: "v", type, url, secret: "" });
      const read =
        type === "postgres" ? "quorate_tx.version() AS v" : "max(version) AS v FROM quorate_versions.versions";
      return Number((await administer(type, "versions", `SELECT ${read}`))[0]!["v"]) - version;
    };
    assert.equal(await start(0), 0);
    await assert.rejects(start(2), /only neighbouring versions/);
    assert.deepEqual([await start(1), await start(0), await start(2), await start(1)], [1, 1, 2, 2]);
    await assert.rejects(start(0), /only neighbouring versions/);
  });
}
