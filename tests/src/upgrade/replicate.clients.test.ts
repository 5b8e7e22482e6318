/** `replicate` goes on with what each release has stored, also while instances of that release still run. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";

import { ownAddress } from "@quorate/testkit/addresses";
import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";
import { CURRENT, type Release, testOnReleases } from "@quorate/testkit/releases";
import { DEADLINE_MS, until } from "@quorate/testkit/wait";
import type { JsonMachine, NodeOptions } from "quorate/node";

import { entryOf } from "./entries.ts";
import { succeeds } from "./services.fixture.ts";

type Shop = { orders: string[]; byId: Record<string, number>; coupons?: string[] };

const FIRST: JsonMachine<Shop, string, number> = {
  initial: { orders: [], byId: {} },
  apply: ({ orders, byId }, order) => (byId[order.slice(0, 20)] = orders.push(order)),
};
const SECOND = { ...FIRST, version: 2, migrate: (old: Shop): Shop => ({ ...old, coupons: ["welcome"] }) };
const THIRD = { ...FIRST, version: 3, migrate: (old: Shop): Shop => ({ ...old, coupons: [...old.coupons!, "again"] }) };

async function start(release: Release, options: NodeOptions, machine: typeof FIRST = FIRST) {
  const { Node } = entryOf(release, "quorate/node");
  const node = new Node({ timeoutMs: DEADLINE_MS, flags: { checkpointBytes: 65_536 }, ...options });
  const shop = node.replicate("shop", machine);
  await node.start();
  return { ...shop, node, [Symbol.asyncDispose]: () => node.close() };
}

testOnReleases("replicate goes on with a migrated state in a directory and in a backup", async (release, t) => {
  const folder = temporaryDirectory(t);
  const [dataDir, restored, backup] = ["data", "restored", "backup"].map((name) => path.join(folder, name));
  const orders = ["first", ...Array.from({ length: 100 }, (_, i) => `${i} é`.padEnd(1000, "x")), "in the log"];
  {
    await using shop = await start(release, { name: "n1", dataDir: dataDir! });
    await shop.execute(orders[0]!);
  }
  const state = await (async () => {
    await using shop = await start(release, { name: "n1", dataDir: dataDir! }, SECOND as typeof FIRST);
    for (const order of orders.slice(1, -1)) await shop.execute(order);
    const files = () => fs.readdirSync(path.join(dataDir!, "wal"));
    await until("the state has a checkpoint", () => files().some((file) => /^checkpoint-\d{3}-.*ckpt$/.test(file)));
    await shop.execute(orders.at(-1)!);
    await succeeds(release, "backup", backup!, "--endpoints", shop.node.address("http"));
    return await shop.read();
  })();
  assert.deepEqual([state.orders, state.coupons], [orders, ["welcome"]]);

  await succeeds(CURRENT, "restore", backup!, "--data-dir", restored!);
  for (const each of [dataDir!, restored!]) {
    {
      await using shop = await start(CURRENT, { name: "n1", dataDir: each }, SECOND as typeof FIRST);
      assert.deepEqual(await shop.read(), state);
    }
    await using shop = await start(CURRENT, { name: "n1", dataDir: each }, THIRD as typeof FIRST);
    assert.equal(await shop.execute("new"), orders.length + 1);
    assert.deepEqual(await shop.read(({ coupons }) => coupons), ["welcome", "again"]);
  }
});

testOnReleases("the instances of replicate are upgraded one by one", async (release, t) => {
  const [folder, host, names] = [temporaryDirectory(t), ownAddress(), ["n1", "n2", "n3"]];
  const members = Object.fromEntries(names.map((name, at) => [name, `${host}:${7501 + 20 * at}`]));
  const startAt = (each: Release, name: string) => start(each, { name, members, dataDir: path.join(folder, name) });
  const shops = await Promise.all(names.map((name) => startAt(release, name)));
  atEnd(t, () => Promise.all(shops.map(({ node }) => node.close())));
  let count = await shops[0]!.execute("first");
  for (const [at, name] of names.entries()) {
    await shops[at]!.node.close();
    shops[at] = await startAt(CURRENT, name);
    for (const shop of shops) assert.equal(await shop.execute(`order ${count}`), ++count);
    for (const shop of shops) assert.equal(await shop.read(({ orders }) => orders.length), count);
  }
});
