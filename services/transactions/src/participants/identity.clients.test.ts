/** Addresses that lead to another database than the registered one. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { PooledClient, query } from "../enlist/pools.fixture.ts";
import { addresses, administer, createDatabase, manager, register, SERVERS, urlOf } from "./databases.fixture.ts";
import { withPassword } from "./participant.ts";
import { schemaStatements } from "./schema.ts";

for (const [name, type] of [
  ["a", "postgres"],
  ["m", "mariadb"],
] as const) {
  /**
   * Writes through a client whose address for the participant points to `database`. Resolves to the error of its first
   * query, or to the outcome.
   */
  const writeAt = async (database: string): Promise<string> => {
    const url = withPassword(urlOf(type, database), SERVERS[type].password);
    const client = new PooledClient({ [name]: url, b: addresses.b }, { endpoints: [manager.endpoint] });
    let hasWritten = false;
    try {
      await client.run(async (tx) => {
        await query(tx, name, "DELETE FROM items");
        hasWritten = true;
        await query(tx, "b", "DELETE FROM items");
      });
      return "committed";
    } catch (error) {
      assert.equal(hasWritten, false);
      return String(error);
    } finally {
      await client.close();
    }
  };

  test(`${type}: another database is refused before the first write, registered or not`, async () => {
    await createDatabase(type, "other");
    assert.match(await writeAt("other"), /leads to a different participant.*found no identity/);
    assert.equal(await register(`other-${name}`, type, "other"), "");
    assert.match(await writeAt("other"), /leads to a different participant/);
    assert.match(await register(name, type, "other"), /is registered for another participant/);
    assert.equal(await register(name, type, name), "");
    assert.equal(await writeAt(name), "committed");
  });

  test(`${type}: a copy is refused until it is registered, and the original from then on`, async () => {
    await createDatabase(type, "copy");
    const [original, copy] = type === "postgres" ? ["quorate_tx", "quorate_tx"] : ["quorate_m", "quorate_copy"];
    const [row] = await administer(type, name, `SELECT id FROM ${original}.identity`);
    for (const sql of schemaStatements(urlOf(type, "copy"))) await administer(type, "copy", sql);
    await administer(type, "copy", `INSERT INTO ${copy}.identity (id) VALUES ('${String(row!["id"])}')`);
    assert.match(await writeAt("copy"), /leads to a copy/);
    assert.equal(await register(name, type, "copy"), "");
    assert.equal(await writeAt("copy"), "committed");
    assert.match(await writeAt(name), /leads to a copy/);
  });
}
