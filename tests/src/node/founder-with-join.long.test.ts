/** An initial member that runs with `--cluster`, `--join` and `--rejoin`, as the first three pods of the Helm chart do. */

import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import http from "node:http";
import type { AddressInfo } from "node:net";
import { test } from "node:test";

import { withCluster } from "@quorate/testkit/cluster";
import { quorate } from "@quorate/testkit/node-process";
import { until } from "@quorate/testkit/wait";

test("a founder that has heard of its cluster helps no other empty founder to begin a new one", (t) => {
  const flags = ["--rejoin"];
  return withCluster({ services: "etcd", flags }, async (cluster) => {
    const kv = (...words: readonly string[]) => quorate("kv", ...words, "--endpoints", cluster.etcd("n1"));
    assert.equal((await kv("put", "a", "kept")).status, 0);
    await cluster.caughtUp("n1", "n2", "n3");

    // This server stands for a member that answers one request, and stops before the node can connect to its peer port.
    const report = JSON.stringify(await cluster.status("n3"));
    const lastAnswer = http.createServer((_request, response) => response.end(report));
    await once(lastAnswer.listen(0, "127.0.0.1"), "listening");
    t.after(() => lastAnswer.close());
    const { port } = lastAnswer.address() as AddressInfo; // The server listens on TCP, not on a pipe.
    await cluster.killAll();
    fs.rmSync(cluster.dataDir("n1"), { recursive: true });
    const ownData = `${cluster.dataDir("n2")}.own`;
    fs.renameSync(cluster.dataDir("n2"), ownData);

    cluster.launch("n1", { "--join": `http://127.0.0.1:${port}` });
    await until("n1 listens", () => cluster.status("n1"));
    const empty = cluster.launch("n2");
    await until("n2 is connected to n1", async () => (await cluster.status("n2")).peers["n1"]);
    await until("n2 keeps waiting", () => empty.stderr.includes("whether the cluster is new"));
    for (const name of ["n1", "n2"] as const) {
      const { groups } = await cluster.status(name);
      assert.deepEqual(
        groups.map(({ commitIndex }) => commitIndex),
        [0],
      );
    }

    // n1 now knows n2 with the empty disk, so it loses its own once more before the others return with their data.
    await cluster.killAll();
    for (const name of ["n1", "n2"] as const) fs.rmSync(cluster.dataDir(name), { recursive: true });
    fs.renameSync(ownData, cluster.dataDir("n2"));
    await cluster.start("n2", "n3");
    cluster.launch("n1", { "--join": cluster.peer("n3") });
    await cluster.takesPart("n1", "voters");
    await cluster.caughtUp("n1", "n2", "n3");
    await until("n1 has the key", async () => (await kv("get", "a")).stdout === "kept\n");
  });
});
