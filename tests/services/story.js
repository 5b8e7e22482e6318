/** Two users top up one wallet twice each, through two instances of the shop, and retry until they succeed. */

import assert from "node:assert/strict";
import { setTimeout as sleep } from "node:timers/promises";

import axios from "axios";

import { createBank } from "./shop.js";

export const database = {
  url: process.env.DATABASE_URL,
  setup: `CREATE TABLE wallets (id int PRIMARY KEY, cents int); INSERT INTO wallets VALUES (1, 0);
    CREATE TABLE topups (id text PRIMARY KEY)`,
};

async function user({ index }) {
  const topUp = (shop, id) =>
    axios.post(`http://shop${shop}/topups`, { id, cents: 100 }, { timeout: 5000, proxy: false });
  await sleep(50);
  for (const id of [`${index}a`, `${index}b`])
    for (let n = index; !(await topUp(n % 2, id).catch(() => false)); n++) await sleep(1000);
}

export function story(shop, env) {
  return async ({ host, hosts, postgres, calm }) => {
    const charges = new Map();
    host("bank", () => createBank(charges).listen({ port: 80 }));
    for (const name of ["shop0", "shop1"]) host(name, shop, { env: { ...env, DATABASE_URL: postgres.url } });
    await hosts(2, user, { reliable: true });
    calm();
    assert.ok(charges.size === 4, "a card was charged twice");
    assert.ok((await postgres.query("SELECT cents FROM wallets"))[0].cents === 400, "an update was lost");
  };
}
