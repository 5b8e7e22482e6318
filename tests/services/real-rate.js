/**
 * Runs the story of `rate.js` without the simulator and without faults: on real sockets, with new servers and pools for
 * each run. It uses the database in `DATABASE_URL` directly.
 */

import { once } from "node:events";
import http from "node:http";

import axios from "axios";

import { createBank, createShop } from "./shop.js";
import { createPool, creditOn } from "./stores/pg.js";
import { database } from "./story.js";

const runs = Number(process.argv[2]);
const admin = createPool(database.url);
await admin.query(`DROP TABLE IF EXISTS wallets, topups; ${database.setup}`);

async function run() {
  await admin.query("DELETE FROM topups; UPDATE wallets SET cents = 0");
  const bank = createBank(new Map());
  const bankUrl = await bank.listen({ host: "127.0.0.1", port: 0 });
  const user = async (name) => {
    const pool = createPool(database.url);
    const shop = createShop(creditOn(pool), "", bankUrl).listen(0, "127.0.0.1");
    await once(shop, "listening");
    for (const id of [`${name}a`, `${name}b`])
      await axios.post(`http://127.0.0.1:${shop.address().port}/topups`, { id, cents: 100 }, { proxy: false });
    shop.close();
    await pool.end();
  };
  await Promise.all([0, 1].map(user));
  http.globalAgent.destroy();
  await bank.close();
}

for (let i = 0; i < runs; i++) await run();
const [startMs, cpu] = [performance.now(), process.cpuUsage()];
for (let i = 0; i < runs; i++) await run();
const { user, system } = process.cpuUsage(cpu);
console.log(
  JSON.stringify({ perSecond: (1000 * runs) / (performance.now() - startMs), cpuMs: (user + system) / 1000 / runs }),
);
await admin.end();
