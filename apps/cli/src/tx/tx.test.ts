import assert from "node:assert/strict";
import { test } from "node:test";

import { ask } from "../harness.fixture.ts";

test("the participants are given by name", async () => {
  const shop = "--participant=shop=postgres://app:secret@127.0.0.1:1/shop";
  assert.match((await ask("tx", "list", shop)).stdout, /cannot ask shop: .*ECONNREFUSED/);
  assert.match((await ask("tx", "list", "--participant=postgres://db/shop")).stderr, /as NAME=URL/);
  assert.match((await ask("tx", "show", "q.k3v9x.1.x", shop)).stderr, /is not the name of a transaction/);
  assert.match((await ask("tx", "list")).stderr, /QUORATE_PARTICIPANTS/);
});

test("participants that are joined by a comma are refused, because one's password would go to the other", async () => {
  for (const separator of [",", ";"]) {
    const pair = `shop=postgres://app@127.0.0.1:1/shop${separator}stock=mysql://app:hunter2@127.0.0.1:1/stock`;
    const { stdout, stderr } = await ask("tx", "list", `--participant=${pair}`);
    assert.match(stderr, /shop contains a second URL.*spaces/);
    assert.doesNotMatch(stdout + stderr, /hunter2/);
  }
});

test("the schema is printed with its grants, without a connection", async () => {
  const print = async (url: string) => (await ask("schema", "transactions", url, "--grant", "app")).stdout;
  assert.match(await print("postgres://db1/shop"), /CREATE SCHEMA .*^GRANT .* TO "app";$/ms);
  assert.match(await print("mysql://db2/shop"), /^GRANT .* ON `quorate_shop`.branches TO `app`@`%`;$/m);
  assert.match((await ask("schema", "transactions", "http://billing")).stderr, /only a postgres: or mysql:/);
});
