/** Checks that members notice when they disagree on a setting that affects the results of commands. */

import assert from "node:assert/strict";
import fs from "node:fs";
import { test } from "node:test";

import { Cluster, NAMES } from "@quorate/testkit/cluster";
import { quorate } from "@quorate/testkit/node-process";
import type { Flags } from "@quorate/testkit/programs";
import { withServers } from "@quorate/testkit/servers";
import { until } from "@quorate/testkit/wait";

const USUAL: Flags = { "--services": "etcd" };

const SLIPS: readonly (readonly [Flags, RegExp])[] = [
  [{ "--consensus": "etcd=paxos" }, /--consensus for etcd is raft on n[12], but paxos on n3/],
];

test("a founder with another engine stops and names the setting", () =>
  withServers(new Cluster({ engine: "raft" }), async (cluster) => {
    for (const name of cluster.others("n3")) await cluster.launch(name, USUAL).serves("http");
    for (const [slip, line] of SLIPS) {
      const node = cluster.launch("n3", { ...USUAL, ...slip });
      assert.equal(await node.ended(), 1);
      assert.match(node.errorLines.join("\n"), line);
      fs.rmSync(cluster.dataDir("n3"), { recursive: true });
    }
    cluster.launch("n3", USUAL);
    await cluster.serving(...NAMES);
  }));

test("status, /health and the metrics show a setting that differs, until it is corrected", () =>
  withServers(new Cluster({ services: "etcd" }), async (cluster) => {
    const page = async (path: string) => (await fetch(`http://${cluster.http("n1")}${path}`)).text();
    cluster.launch("n3", { "--max-txn-ops": "5" });
    await cluster.start("n1", "n2");
    const difference = "--max-txn-ops is 128 on n1, but 5 on n3";
    await until("n1 reports it", async () => (await page("/health")).includes(difference));
    assert.match(await page("/metrics"), /^quorate_setting_differences 1$/m);
    const { stdout } = await quorate("status", ...cluster.endpointsFor("status"));
    assert.ok(stdout.includes(difference), stdout);
    await cluster.kill("n3");
    await cluster.start("n3");
    await until("it is gone", async () => (await page("/health")).includes('"reason":""}'));
  }));
