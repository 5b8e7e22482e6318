/** The removal of old marker rows from a table that has many newer ones. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { until } from "@quorate/testkit/wait";

import { administer, createDatabase, SERVERS, urlOf } from "./databases.fixture.ts";
import { MariaDbParticipant } from "./mariadb.ts";
import { PostgresParticipant } from "./postgres.ts";

const DAY_MS = 86_400_000;
const [OLD, NEW] = [5000, 50_000];

/** Half of the rows are decisions, and they belong to two ledgers. */
function rowsOf(count: number, ageDays: number): string {
  const rows = Array.from({ length: count }, (_, index) => {
    const tx = `q.ledger00${index % 4 < 2 ? 1 : 2}.${(Date.now() - ageDays * DAY_MS + index).toString(36)}.a${index}`;
    return `('${tx}.shop', '${index % 2 === 0 ? "decides" : "follows"}', current_timestamp - INTERVAL '${ageDays}' DAY)`;
  });
  return rows.join();
}

/** Two old rows of a later version of Quorate, which must stay. */
const LATER_FORM = rowsOf(2, 2).replaceAll("q.", "q2.");
/**
 * The old rows of an earlier release's cluster. They must stay, and must not keep the sweep from the rows after them.
 */
const OF_CLUSTER = rowsOf(3000, 2).replaceAll("q.ledger00", "q.cluster");

for (const type of ["postgres", "mariadb"] as const) {
  test(`in ${type}, a sweep removes the old rows and reads hardly any others`, async () => {
    const table = type === "postgres" ? "quorate_tx.branches" : "quorate_swept.branches";
    const first = async (sql: string) => Object.values((await administer(type, "swept", sql))[0]!).map(Number);
    await createDatabase(type, "swept");
    const options = { name: "shop", url: urlOf(type, "swept"), password: SERVERS[type].password, connections: 1 };
    const shop = type === "postgres" ? new PostgresParticipant(options) : new MariaDbParticipant(options);
    await shop.check();
    await administer(
      type,
      "swept",
      `INSERT INTO ${table} VALUES ${rowsOf(OLD, 2)}, ${rowsOf(NEW, 0)}, ${LATER_FORM}, ${OF_CLUSTER}`,
    );
    await administer(type, "swept", `ANALYZE ${type === "postgres" ? "" : "TABLE"} ${table}`);
    const reads = async (): Promise<number> => {
      if (type === "mariadb") {
        const rows = await administer(type, "swept", "SHOW GLOBAL STATUS LIKE 'Handler_read_next'");
        return Number(rows[0]!["Value"]);
      }
      const sql = "SELECT seq_tup_read + idx_tup_fetch FROM pg_stat_user_tables WHERE relname = 'branches'";
      return (await first(sql))[0]!;
    };
    const before = await reads();
    for (let old: readonly string[] | undefined; old?.length !== 0;) {
      old = await shop.markers(DAY_MS);
      await shop.forget(old, DAY_MS);
    }
    await shop.close();
    // PostgreSQL publishes a session's counters with a delay.
    await until("the reads are counted", async () => (await reads()) - before >= OLD);
    assert.ok((await reads()) - before < NEW, `${(await reads()) - before} rows were read`);
    assert.deepEqual(await first(`SELECT count(*) FROM ${table}`), [NEW + 2 + 3000]);
  });
}
