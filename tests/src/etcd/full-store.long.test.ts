/** A cluster that has reached its quota, as clients, probes and operators see it. */

import assert from "node:assert/strict";
import fs from "node:fs";
import { test } from "node:test";

import { connect } from "./client.ts";
import { withCluster } from "@quorate/testkit/cluster";
import { quorate } from "@quorate/testkit/node-process";
import { until } from "@quorate/testkit/wait";

const QUOTA = 1 << 20;
const VALUE = Buffer.alloc(300_000);

/** Returns the health probes in the Dockerfile and the Helm chart, as pairs of a port's name and a path. */
function probes(): readonly (readonly ["http" | "etcd", string])[] {
  const read = (file: string): string => {
    return fs.readFileSync(new URL(`../../../deploy/${file}`, import.meta.url), "utf8");
  };
  const [, container = ""] = /:7500(\/health[^']*)'/.exec(read("Dockerfile")) ?? assert.fail();
  const pod = read("chart/templates/_member-pod.tpl").matchAll(/httpGet: \{ path: "?([^\s"]+)"?, port: (\w+) \}/g);
  return [
    ["http", container],
    ...Array.from(pod, ([, path = "", port]) => [port === "http" ? port : "etcd", path] as const),
  ];
}

test("all members of a full store report NOSPACE, but pass the probes in the deployment files", () =>
  withCluster(
    { services: "etcd", flags: ["--quota-bytes", String(QUOTA), "--auto-compaction-retention", "0"] },
    async (cluster) => {
      const ports = cluster.names.flatMap((name) => [cluster.http(name), cluster.etcd(name)]);
      const client = connect(cluster.etcd("n1"));
      try {
        await until("the store is full", async () => {
          await client.put("large").value(VALUE);
          return !(await fetch(`http://${cluster.etcd("n1")}/health?serializable=true`)).ok;
        });
      } finally {
        client.close();
      }
      await cluster.caughtUp(...cluster.names);
      for (const port of ports) {
        const health = await fetch(`http://${port}/health`);
        assert.deepEqual(await health.json(), { health: "false", reason: "ALARM NOSPACE" }, port);
        assert.equal(health.status, 503);
      }
      assert.equal(probes().length, 4);
      for (const [port, path] of probes()) {
        assert.equal((await fetch(`http://${cluster[port]("n2")}${path}`)).status, 200, path);
      }
      const full = await quorate("status", ...cluster.endpointsFor("status"));
      assert.match(full.stdout, /^etcd rejects writes: .*\nALARM NOSPACE on n1, n2, n3: /m);
      assert.equal(full.status, 1);

      for (const command of [["del", "large"], ["compact"]]) {
        const { status, stderr } = await quorate("kv", ...command, ...cluster.endpointsFor("kv"));
        assert.equal(status, 0, stderr);
      }
      for (const port of ports) {
        await until(`${port} is healthy`, async () => (await fetch(`http://${port}/health`)).ok);
      }
      const freed = await quorate("status", ...cluster.endpointsFor("status"));
      assert.match(freed.stdout, /^etcd works: /m);
    },
  ));
