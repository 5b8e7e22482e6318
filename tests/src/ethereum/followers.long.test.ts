import assert from "node:assert/strict";
import { test } from "node:test";

import { chainBy } from "@quorate/testkit/chain";
import { type NodeName, withCluster } from "@quorate/testkit/cluster";

interface Status {
  readonly stats: { readonly ethereum: Readonly<Record<"height" | "neighbours" | "linkedValidators", number>> };
}

test("a follower starts with the flags that a validator logs, over TLS, and is no validator", async () => {
  const flags = ["--accept-followers", "--empty-block-period", "1"];
  await withCluster(chainBy("proof-of-authority", { names: ["n1", "n2"], flags, tls: true }), async (cluster) => {
    // The cast is safe because the tests of the `status` command check the format.
    const statusOf = async (name: NodeName) => (await cluster.ask(cluster.http(name))) as Status;
    const [, contact, validators] = /--peers (\S+) .*--validators ([\w,]+),/.exec(cluster.log("n1"))!;
    assert.equal(validators!.split(",").length, 2);
    const follower = cluster.launch("n3", { "--peers": contact, "--validators": validators });
    const { height } = (await statusOf("n1")).stats.ethereum;
    await follower.until("it has later blocks", async () => {
      return (await statusOf("n3")).stats.ethereum.height > height + 2;
    });
    const { linkedValidators, neighbours } = (await statusOf("n1")).stats.ethereum;
    assert.deepEqual([linkedValidators, neighbours], [1, 1]);
  });
});

test("a follower that is far behind fails the load balancer's check until it has caught up, and passes those for liveness", async () => {
  const flags = ["--accept-followers", "--empty-block-period", "1"];
  await withCluster(chainBy("proof-of-authority", { flags, names: ["n1"] }), async (cluster) => {
    const health = (query: string = "") => fetch(`http://${cluster.http("n2")}/health${query}`);
    cluster.setClock("n2", 0);
    const follower = cluster.launch("n2", { "--peers": `${cluster.host}:${cluster.base("n1") + 4}` });
    await cluster.serving("n2");

    // By the follower's clock, it now executes each block 40 s after that was made, as it would with too little
    // processor time.
    cluster.setClock("n2", 40_000);
    await follower.until("it says so", async () =>
      /is \d+ s behind the Ethereum chain/.test(await (await health()).text()),
    );
    const checks = await Promise.all(["", "?serializable=true", "?exclude=NOSPACE&exclude=ethereum"].map(health));
    assert.deepEqual(
      checks.map(({ status }) => status),
      [503, 200, 200],
    );
    cluster.setClock("n2", 0);
    await follower.until("it is healthy again", async () => (await health()).ok);
  });
});
