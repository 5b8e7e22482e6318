import assert from "node:assert/strict";
import { test } from "node:test";

import type { Database } from "./database.ts";
import { Session } from "./session.ts";
import { classify } from "./statements.ts";

/** Returns the settings that a connection to PostgreSQL brings into a run, after it has sent these statements outside. */
async function settingsAfter(...statements: readonly string[]): Promise<readonly string[]> {
  // The cast is safe because a session reads only the database's type outside a run.
  const session = new Session({ type: "postgres" } as Database, []);
  for (const sql of statements) await session.noteOutside(classify("postgres", sql), Promise.resolve());
  return session.settings.settings.map(({ sql }) => sql);
}

test("a setting that was rolled back before a run does not hold in it", async () => {
  const settings = await settingsAfter("SET app.tenant = 'a'", "BEGIN", "SET app.tenant = 'b'", "ROLLBACK");
  assert.deepEqual(settings, ["SET app.tenant = 'a'"]);
});

test("RESET ALL keeps a connection's role, and DISCARD ALL does not", async () => {
  assert.deepEqual(await settingsAfter("SET ROLE web", "SET app.tenant = 'a'", "RESET ALL"), ["SET ROLE web"]);
  assert.deepEqual(await settingsAfter("SET ROLE web", "DISCARD ALL"), []);
});
