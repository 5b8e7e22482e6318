/** Tests how real node processes store closed documents and large znodes on disk. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { withCluster } from "@quorate/testkit/cluster";
import { run } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";
import { connect } from "quorate";

const MIB = 1 << 20;
const COUNT = 12;
const text = (number: number): string => `${number} `.padEnd(MIB / 2, "x");

test("documents and ZooKeeper keep their values through a kill, and defrag returns their space", async () => {
  const flags = ["--checkpoint-bytes", "65536"];
  await withCluster({ services: "documents,zookeeper", names: ["n1"], flags }, async (cluster) => {
    const quorate = async (words: string, input: string = ""): Promise<string> => {
      const all = [cluster.program, ...words.split(" "), "--endpoints", cluster.http("n1")];
      const { status, stdout, stderr } = await run(process.execPath, all, input, 120_000);
      assert.equal(status, 0, stderr);
      return stdout;
    };
    const fileBytes = async (group: string): Promise<number> => {
      const metrics = await (await fetch(`http://${cluster.http("n1")}/metrics`)).text();
      return Number(new RegExp(`^quorate_values_disk_bytes{group="${group}"} (.*)`, "m").exec(metrics)?.[1]);
    };
    const zookeeper = () => connect(`zookeeper://${cluster.host}:${cluster.base("n1") + 3}`);
    {
      await using q = zookeeper();
      for (let i = 0; i < COUNT; i++) await q.put(`key${i}`, text(i));
    }
    const long = text(0).repeat(COUNT);
    await quorate("documents import notes --text text", long);
    await quorate("documents keep notes first");
    for (const group of ["zookeeper", "documents"]) {
      await until(`${group} has its values on disk`, async () => (await fileBytes(group)) > 4 * MIB);
    }

    await cluster.kill("n1");
    await cluster.start("n1");
    await cluster.serving("n1");
    await using q = zookeeper();
    for (let i = 0; i < COUNT; i++) assert.ok((await q.get(`key${i}`)) === text(i));
    assert.ok((await quorate("documents export notes --text text")).startsWith(long));

    for (let i = 1; i < COUNT; i++) await q.delete(`key${i}`);
    await quorate("documents delete notes");
    for (const group of ["zookeeper", "documents"]) {
      assert.match(await quorate(`consensus defrag ${group}`), /^n1 has defragmented/);
      await until(`the file of ${group} is small`, async () => (await fileBytes(group)) < 2 * MIB);
    }
    assert.ok((await q.get("key0")) === text(0));
  });
});
