import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { nanoid } from "nanoid";
import { simulate } from "quorate/testing";

import { createBank, createShop } from "../shop.js";

async function persistently(call) {
  for (;;) {
    try {
      return await call();
    } catch {
      await sleep(1000);
    }
  }
}

async function shop(path, init) {
  const response = await fetch(`http://shop${path}`, init);
  if (!response.ok) throw new Error(`status ${response.status}`);
  return response;
}

function orders(bug) {
  return simulate({ seeds: 30 }, async ({ host, hosts }) => {
    const rows = [];
    const db = {
      find: (key) => sleep(5).then(() => rows.find((row) => row.key === key)?.id),
      insert: (row) => sleep(5).then(() => (rows.push(row), row.id)),
    };
    host("bank", (self) => self.serve(createBank(db, bug).fetch));
    host("shop", (self) => self.serve(createShop(bug).fetch));
    await hosts(2, async (self) => {
      const body = new FormData();
      body.set("user", self.name);
      const { token } = await persistently(async () => (await shop("/login", { method: "POST", body })).json());
      const order = `/orders/${nanoid()}`;
      const put = () => shop(order, { method: "PUT", headers: { authorization: `Bearer ${token}` } });
      // The customer clicks twice.
      await Promise.all([persistently(put), persistently(put)]);
    });
    assert.equal(new Set(rows.map((row) => row.order)).size, rows.length, "an order was charged twice");
  });
}

test("the correct shop passes", () => orders());

for (const bug of ["new key", "unlocked"]) {
  test(`the bug "${bug}" is reported as itself`, () =>
    assert.rejects(orders(bug), /^SimulationFailure: Seed \d+ failed[^]*charged twice[^]*Repeat it/));
}

test("cookies, redirects, ETags and server-sent events work", () =>
  simulate({ seeds: 5, faults: [] }, async ({ host }) => {
    host("shop", (self) => self.serve(createShop().fetch));
    const login = await shop("/login", { method: "POST", body: new URLSearchParams({ user: "ada" }) });
    assert.equal(login.headers.getSetCookie().length, 2);
    const me = await shop("/profile", { headers: { cookie: "user=ada" } });
    assert.deepEqual([me.url, await me.text()], ["http://shop/me", "ada"]);
    const headers = { cookie: "user=ada", "if-none-match": me.headers.get("etag") };
    assert.equal((await fetch("http://shop/me", { headers })).status, 304);
    let text = "";
    for await (const chunk of (await shop("/progress")).body) if ((text += Buffer.from(chunk)).includes("9")) break;
    assert.match(text.replaceAll(/\D/g, ""), /^0123456789/);
  }));
