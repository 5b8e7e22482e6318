import assert from "node:assert/strict";
import { test } from "node:test";

import { type NodeName, withCluster } from "@quorate/testkit/cluster";

interface Status {
  readonly peers: object;
  readonly stats: { readonly ethereum: { readonly height: number; readonly neighbours: number } };
}

test("a follower starts with the flags that a validator logs, over TLS, and is no member", async () => {
  const options = { services: "ethereum", flags: ["--accept-followers", "--empty-block-period", "1"], tls: true };
  await withCluster({ ...options, names: ["n1", "n2"] }, async (cluster) => {
    // The cast is safe because the tests of the `status` command check the format.
    const statusOf = async (name: NodeName) => (await cluster.ask(cluster.http(name))) as Status;
    const [, contact, validators] = /--peers (\S+) .*--validators ([\w,]+),/.exec(cluster.log("n1"))!;
    const ofMembers = ["--cluster", "--peer-cert-file", "--peer-key-file", "--peer-trusted-ca-file"];
    const unset = Object.fromEntries(ofMembers.map((flag) => [flag, undefined]));
    const flags = { ...unset, "--port-base": String(cluster.base("n3")), "--peers": contact };

    assert.notEqual(await cluster.launch("n3", flags).ended(), 0);
    assert.match(cluster.log("n3"), /--peers needs the --validators/);

    const follower = cluster.launch("n3", { ...flags, "--validators": validators });
    const { height } = (await statusOf("n1")).stats.ethereum;
    await follower.until("it has later blocks", async () => {
      return (await statusOf("n3")).stats.ethereum.height > height + 2;
    });
    const { peers, stats } = await statusOf("n1");
    assert.deepEqual([Object.keys(peers), stats.ethereum.neighbours], [["n2"], 1]);
  });
});

test("a follower that is far behind fails the load balancer's check until it has caught up, and passes those for liveness", async () => {
  const flags = ["--accept-followers", "--chain", "proof-of-authority", "--empty-block-period", "1"];
  await withCluster({ services: "ethereum", flags, names: ["n1"] }, async (cluster) => {
    const [, contact, validators] = /--peers (\S+) .*--validators ([\w,]+),/.exec(cluster.log("n1"))!;
    const health = (query: string = "") => fetch(`http://${cluster.http("n2")}/health${query}`);
    cluster.setClock("n2", 0);
    const own = { "--port-base": String(cluster.base("n2")), "--peers": contact, "--validators": validators };
    const follower = cluster.launch("n2", { ...own, "--cluster": undefined });
    await cluster.serving("n2");

    // By the follower's clock, it now executes each block 40 s after that was made, as it would with too little processor time.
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
