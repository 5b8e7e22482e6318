/** Addresses and pools that lead to another database than the one that was checked. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { messageOf } from "@quorate/kernel";

import { checkAt } from "../observer.fixture.ts";
import { checkParticipant } from "./check.ts";
import { addresses, administer, createDatabase, SERVERS, urlOf } from "./databases.fixture.ts";
import { candidatesOf } from "./directory.ts";
import { openParticipant } from "./open.ts";
import { withPassword } from "./participant.ts";
import { schemaStatements } from "./schema.ts";

for (const [name, type] of [
  ["a", "postgres"],
  ["m", "mariadb"],
] as const) {
  /**
   * Checks the participant, and then begins a branch while its address leads to `database`. Resolves to the error, or
   * "".
   */
  const beginAt = async (database: string): Promise<string> => {
    const [candidate] = candidatesOf({ [name]: addresses[name] });
    const { identity } = await checkParticipant(candidate!);
    const url = withPassword(urlOf(type, database), SERVERS[type].password);
    const participant = await openParticipant({ ...candidate!, url, identity }, 1);
    const begun = participant.begin("q.ledger001.1.1", { lockMs: 1000, idleMs: 10_000 });
    const error = await begun.then((branch) => branch.settle("aborted").then(() => ""), messageOf);
    await participant.close();
    return error;
  };

  test(`${type}: another database is refused before the first write, with or without our tables`, async () => {
    await createDatabase(type, "other");
    assert.match(await beginAt("other"), /leads to another participant.*found no identity/);
    assert.equal(await checkAt(urlOf(type, "other"), SERVERS[type].password), "");
    assert.match(await beginAt("other"), /leads to another participant/);
    assert.equal(await beginAt(name), "");
  });

  test(`${type}: a copy of the database is refused before the first write`, async () => {
    await createDatabase(type, "copy");
    const [original, copy] = type === "postgres" ? ["quorate_tx", "quorate_tx"] : ["quorate_m", "quorate_copy"];
    const [row] = await administer(type, name, `SELECT id FROM ${original}.identity`);
    for (const sql of schemaStatements(urlOf(type, "copy"))) await administer(type, "copy", sql);
    await administer(type, "copy", `INSERT INTO ${copy}.identity (id) VALUES ('${String(row!["id"])}')`);
    assert.match(await beginAt("copy"), /leads to a copy/);
  });
}
