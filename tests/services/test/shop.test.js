import assert from "node:assert/strict";
import { test } from "node:test";

import { simulate } from "quorate/testing";

import { database, story } from "../story.js";

function run(seeds, STORE, FLAW = "") {
  const entry = new URL(STORE === "nest" ? "../nest-server.js" : "../server.js", import.meta.url);
  return simulate({ seeds, postgres: database }, story(entry, { STORE, FLAW }));
}

for (const store of ["pg", "drizzle", "prisma", "knex", "sequelize", "nest"]) {
  test(`the correct shop on ${store} passes`, () => run(Number(process.env.SHOP_SEEDS ?? 10), store));
  test(`a missing row lock is found on ${store}`, () =>
    assert.rejects(
      run(100, store, "no row lock"),
      /an update was lost[^]*shop\d#\d: update .*wallets.* → [^]*\nRepeat it/i,
    ));
}

for (const [flaw, report] of Object.entries({
  "double charge": /charged twice[^]*POST http:\/\/bank\/charges/,
  "no transaction": /an update was lost/,
  "no listener": /failed on the host "shop\d".*\n.*ECONNRESET/,
})) {
  test(`the bug "${flaw}" is found`, () => assert.rejects(run(100, "pg", flaw), report));
}

test("each start of nest in CommonJS has only its own entities", () =>
  simulate({ seeds: 2, faults: [], postgres: database }, async ({ hosts, postgres }) => {
    // The guide recommends this line for long searches.
    delete globalThis.typeormMetadataArgsStorage;
    await hosts(2, new URL("../nest-entities.cjs", import.meta.url), { env: { DATABASE_URL: postgres.url } });
    for (const name of ["host1", "host2"]) assert.equal((await fetch(`http://${name}`)).status, 404);
    assert.equal(globalThis.typeormMetadataArgsStorage.tables.length, 2);
  }));
