import assert from "node:assert/strict";
import { test } from "node:test";

import { Transactions } from "@quorate/transactions/client";

import { NAMES, withCluster } from "@quorate/testkit/cluster";
import { appendDuringKills } from "./list-append.ts";

const SPACES = ["etcd", "left", "right"] as const;
const KILLS = 3;

test("transactions across three key spaces are strictly serializable while nodes are killed", async () => {
  const flags = ["--services", "etcd,transactions", "--keyspaces", "left,right"];
  await withCluster({ flags }, async (cluster) => {
    await appendDuringKills(cluster, SPACES, KILLS, (kill) => Promise.resolve([cluster, NAMES[kill % NAMES.length]!]));
  });
});

test("a transaction that has listed keys runs again if one is added, and is refused a lease that does not exist", async () => {
  await withCluster({ flags: ["--services", "etcd,transactions"] }, async (cluster) => {
    const transactions = new Transactions({ endpoints: NAMES.map((name) => cluster.http(name)), retry: true });
    const add = (name: string): Promise<unknown> => {
      return transactions.run((tx) => tx.keyspace("etcd").put(`seat/${name}`, name));
    };
    let runs = 0;
    await transactions.run(async (tx) => {
      const seats = await tx.keyspace("etcd").list("seat/");
      if (runs++ === 0) await transactions.outside(() => add("ann"));
      await tx.keyspace("etcd").put("taken", [...seats.keys()].join());
    });
    assert.equal(runs, 2);
    const read = await transactions.run(async (tx) => String(await tx.keyspace("etcd").get("taken")));
    assert.equal(read, "seat/ann");
    const unleased = transactions.run((tx) => tx.keyspace("etcd").put("a", "1", { lease: "7" }));
    await assert.rejects(unleased, /a given lease does not exist in etcd/);
    await transactions.close();
  });
});
