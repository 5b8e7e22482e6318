/** A cluster under load that gains nodes, loses one and replaces it. The nodes are real processes. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { operatorHeaders } from "@quorate/http";
import { Cluster, testOnEngines, withCluster } from "@quorate/testkit/cluster";
import { withServers } from "@quorate/testkit/servers";
import { until } from "@quorate/testkit/wait";

import { installsSnapshot, outgrowLog } from "../etcd/checks.ts";
import { Load } from "../etcd/load.ts";
import { change, members } from "./member-commands.ts";

testOnEngines(
  "a learner is promoted, a crashed founding member is replaced, and no acknowledged write is lost",
  (engine, t) =>
    withCluster({ engine, flags: ["--checkpoint-bytes", "65536"] }, async (cluster) => {
      const load = new Load(cluster);
      load.start();
      await load.moves(100);
      const leader = await cluster.leader();
      const [other] = cluster.others(leader);
      const http = cluster.http(other!);

      // The new node waits until it has been added as a member. We send that change to a follower.
      cluster.launchAdded("n4", cluster.peer(other!));
      const added = await change(http, "add", "n4", "--address", cluster.peer("n4"), "--learner");
      assert.match(added, /^n4 is a member at \S+; it will vote when it is promoted\n/);
      await cluster.takesPart("n4", "learners");
      await change(http, "promote", "n4");
      await cluster.takesPart("n4", "voters");
      await load.moves(50);

      await cluster.process(leader).killed();
      await load.moves(50);
      // Send these changes to the new member, because any member must accept them.
      await change(cluster.http("n4"), "remove", leader);
      await change(cluster.http("n4"), "add", "n5", "--address", cluster.peer("n5"));
      await outgrowLog(cluster, other!);
      cluster.launchAdded("n5", cluster.peer("n4"));
      await cluster.takesPart("n5", "voters");
      await installsSnapshot(cluster.http("n5"));
      await load.moves(50);

      // Once it has joined, a member restarts without asking the member in its --join.
      await cluster.process("n4").killed();
      cluster.launchAdded("n4", cluster.peer("n9"));
      await cluster.takesPart("n4", "voters");
      await load.moves(50);
      await load.stop();
      const founders = cluster.others(leader).map((name) => cluster.etcd(name));
      t.diagnostic(await load.check([...founders, cluster.etcd("n4"), cluster.etcd("n5")]));

      const back = cluster.launch(leader);
      assert.equal(await back.ended(), 1);
      assert.match(back.errorLines.join("\n"), new RegExp(`^quorate: ${leader} was removed from the cluster; [^\n]+$`));
      const again = await members(http, "add", leader, "--address", cluster.peer("n6"));
      assert.match(again.stderr, /is the name of a removed member, and names cannot be reused/);
    }),
);

test("a change that would stop the cluster is rejected with the reason, and a leader transfers leadership before it is removed", () =>
  withCluster({}, async (cluster) => {
    const leader = await cluster.leader();
    const [first, second] = cluster.others(leader);
    const http = cluster.http(first!);
    await cluster.process(second!).killed();
    const refused = await members(http, "remove", leader);
    assert.equal(refused.status, 1);
    assert.match(
      refused.stderr,
      new RegExp(`etcd needs ${leader}: .* 2 working voters among .*, but there is no answer from ${second}`),
    );
    assert.match((await members(http, "remove", "n9")).stderr, /n9 is not a member/);
    assert.match((await members(http, "promote", first!)).stderr, /only learners can be promoted/);

    await change(http, "remove", second!);
    const { term } = (await cluster.status(first!)).group;
    await change(http, "remove", leader);
    const ended = await cluster.process(leader).ended();
    assert.equal(ended, 1);
    assert.match(cluster.process(leader).errorLines.join(), /was removed from the cluster/);
    const { group } = await cluster.status(first!);
    assert.equal(group.role, "leader");
    assert.ok(group.term > term);
    const last = await members(http, "remove", first!);
    assert.match(last.stderr, new RegExp(`${first} is the last voter of etcd`));
  }));

test("a member that is added while the node is still loading its services becomes a member of all of them", () =>
  withServers(new Cluster({ names: ["n1"], services: "etcd,zookeeper,chubby,documents" }), async (cluster) => {
    cluster.launch("n1");
    const body = JSON.stringify({ name: "n2", address: cluster.peer("n2"), learner: true });
    await until("n2 is added", async () => {
      const headers = { "content-type": "application/json", ...operatorHeaders(cluster.http("n1")) };
      return (await fetch(`http://${cluster.http("n1")}/members/add`, { method: "POST", headers, body })).ok;
    });
    await cluster.serving("n1");
    for (const { name, learners } of (await cluster.status("n1")).groups) assert.deepEqual(learners, ["n2"], name);
  }));
