/** The first release had a transactions service with key spaces. A backup carries their keys over. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";

import { withCluster } from "@quorate/testkit/cluster";
import { CURRENT, FIRST_RELEASE } from "@quorate/testkit/releases";
import { connect } from "quorate";

import { succeeds } from "./services.fixture.ts";

const KEYSPACES = ["etcd", "orders", "stock"];

interface OldTransactions {
  run(work: (tx: { keyspace(name: string): { put(key: string, value: string): unknown } }) => unknown): Promise<void>;
  close(): Promise<void>;
}

test("a node refuses a directory with key spaces, and a backup makes each of them a cluster's etcd", () => {
  const flags = ["--keyspaces", "orders,stock"];
  const options = {
    names: ["n1"],
    services: "etcd,chubby,transactions",
    flags,
    program: FIRST_RELEASE.command,
  } as const;
  return withCluster(options, async (old) => {
    const { Transactions } = FIRST_RELEASE.load<{ Transactions: new (options: object) => OldTransactions }>(
      "quorate/transactions",
    );
    const transactions = new Transactions({ endpoints: [old.http("n1")] });
    await transactions.run(async (tx) => {
      for (const name of KEYSPACES) await tx.keyspace(name).put(`of/${name}`, name);
    });
    await transactions.close();
    await old.process("n1").terminate();

    const place = ["--data-dir", old.dataDir("n1")];
    for (const command of [
      ["serve", "--name", "n1", "--port-base", "0", "--services", "etcd"],
      ["recover", "--as", "n1"],
    ]) {
      const { status, stderr } = await CURRENT.quorate(...command, ...place);
      assert.notEqual(status, 0);
      assert.match(stderr, /transactions service.*take a backup.*quorate restore/);
    }

    const backup = path.join(old.directory, "backup");
    await old.start("n1");
    await succeeds(FIRST_RELEASE, "backup", backup, "--endpoints", old.http("n1"));
    await old.process("n1").terminate();
    for (const unclear of [[], ["--keyspace", "order"]]) {
      const { status, stderr } = await CURRENT.quorate("restore", backup, "--data-dir", old.dataDir("n2"), ...unclear);
      assert.notEqual(status, 0);
      assert.match(stderr, /has the key spaces orders, stock.*--keyspace orders/);
    }

    for (const name of KEYSPACES) {
      const dataDir = path.join(old.directory, name);
      const output = await succeeds(CURRENT, "restore", backup, "--data-dir", dataDir, "--keyspace", name);
      assert.match(output, /Not restored, so keep the backup: .*transactions/);
      const { services } = JSON.parse(fs.readFileSync(path.join(dataDir, "cluster.json"), "utf8"));
      assert.equal(services.includes("chubby"), name === "etcd");
      await withCluster({ names: [] }, async (cluster) => {
        cluster.launch("n1", { "--data-dir": dataDir, "--cluster": undefined });
        await cluster.serving("n1");
        await using q = connect(cluster.etcd("n1"));
        await q.put("of/now", "new");
        const entries = (await q.list({ prefix: "of/" })).map(({ key, value }) => [key, value]);
        assert.deepEqual(Object.fromEntries(entries), { [`of/${name}`]: name, "of/now": "new" });
      });
    }
  });
});
