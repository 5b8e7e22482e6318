/** etcdctl with all three endpoints, while nodes are killed, restarted, paused and partitioned. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { NAMES, withCluster } from "@quorate/testkit/cluster";
import { Etcdctl } from "@quorate/testkit/peers/etcdctl";
import { until } from "@quorate/testkit/wait";

test("etcdctl puts, gets, watches, transacts and leases while nodes are killed", () =>
  withCluster({}, async (cluster) => {
    const etcdctl = new Etcdctl(...cluster.endpoints());
    const leader = await cluster.leader();
    const [other] = cluster.others(leader);
    // etcdctl watches through a node that is not killed.
    const watching = new Etcdctl(cluster.etcd(other!)).talk("watch", "key/", "--prefix");
    const lease = /lease (\w+) granted/.exec(await etcdctl.do(["lease", "grant", "60"]))![1]!;
    await etcdctl.do(["put", "leased", "x", "--lease", lease]);
    const keeping = new Etcdctl(...cluster.endpoints(other)).talk("lease", "keep-alive", lease);
    await keeping.prints(/keepalived with TTL\(60\)/);
    await etcdctl.do(["put", "key/before", "1"]);
    await watching.prints(/PUT\nkey\/before\n1\n/);

    await cluster.process(leader).killed();
    await etcdctl.do(["put", "key/without-leader", "2"]);
    assert.equal(await etcdctl.do(["get", "key/", "--prefix"]), "key/before\n1\nkey/without-leader\n2\n");
    const txn = 'value("key/before") = "1"\n\nput key/txn 3\n\n\n\n';
    assert.match(await etcdctl.do(["txn"], txn), /^SUCCESS/);
    await watching.prints(/key\/without-leader\n2\nPUT\nkey\/txn\n3\n/);
    await cluster.start(leader);

    for (const name of NAMES) {
      if (name === other) continue;
      await cluster.process(name).killed();
      await etcdctl.do(["put", `key/without-${name}`, name]);
      await cluster.start(name);
      await watching.prints(new RegExp(`PUT\\nkey/without-${name}\\n${name}\\n`));
    }
    assert.match(await etcdctl.do(["lease", "timetolive", lease, "--keys"]), /attached keys\(\[leased\]\)/);
    await watching.interrupt();
    await keeping.interrupt();
    await etcdctl.do(["lease", "revoke", lease]);
    assert.equal(await etcdctl.do(["get", "leased"]), "");
    const members = await etcdctl.do(["member", "list"]);
    assert.equal(members.trim().split("\n").length, 3);
  }));

test("etcdctl works with the majority while the leader is partitioned", () =>
  withCluster({ proxied: true }, async (cluster) => {
    const leader = await cluster.leader();
    const others = cluster.others(leader);
    const etcdctl = new Etcdctl(...others.map((name) => cluster.etcd(name)));
    // Watch from the first revision, so that it does not matter whether the watch or the put starts first.
    const first = ["watch", "key/", "--prefix", "--rev=1"];
    const watching = new Etcdctl(cluster.etcd(leader)).talk(...first);
    await etcdctl.do(["put", "key/before", "1"]);
    await watching.prints(/PUT\nkey\/before\n1\n/);

    cluster.network.isolate(leader);
    await etcdctl.do(["put", "key/without-leader", "2"]);
    assert.equal(await etcdctl.do(["get", "key/", "--prefix"]), "key/before\n1\nkey/without-leader\n2\n");
    const alone = new Etcdctl(cluster.etcd(leader));
    const { status, stderr } = await alone.try(["get", "key/", "--prefix"]);
    assert.notEqual(status, 0, "a node without a quorum serves no linearizable read");
    assert.match(stderr, /deadline exceeded|timed out|no leader/);
    assert.equal(
      await alone.do(["get", "key/", "--prefix", "--consistency=s"]),
      "key/before\n1\n",
      "a serializable read is answered",
    );
    const alarms = await alone.try(["alarm", "list", "--command-timeout=500ms"]);
    assert.notEqual(alarms.status, 0, "it lists no alarms, since the majority may have raised one");
    // etcdctl asks the server to end its watch if there is no leader, so the command exits with an error.
    assert.notEqual(await watching.ended(), 0);
    assert.match(watching.stdout + watching.stderr, /no leader/);
    assert.doesNotMatch(watching.stdout, /without-leader/);

    cluster.network.repair("late");
    await until("the node that was partitioned serves", async () => {
      const { stdout } = await alone.try(["get", "key/without-leader"]);
      return stdout === "key/without-leader\n2\n";
    });
    const again = alone.talk("watch", "key/", "--prefix", "--rev=1");
    await again.prints(/PUT\nkey\/before\n1\nPUT\nkey\/without-leader\n2\n/);
    await again.interrupt();
  }));

test("etcdctl works while the leader is paused, and reads nothing stale from it", () =>
  withCluster({}, async (cluster) => {
    const leader = await cluster.leader();
    const etcdctl = new Etcdctl(...cluster.endpoints(leader));
    const paused = new Etcdctl(cluster.etcd(leader));
    const watching = paused.talk("watch", "key", "--rev=1");
    await etcdctl.do(["put", "key", "before"]);
    await watching.prints(/^before$/m);

    cluster.process(leader).pause();
    assert.notEqual(await cluster.leader(), leader);
    await etcdctl.do(["put", "key", "during"]);
    assert.equal(await etcdctl.do(["get", "key"]), "key\nduring\n");
    const { stderr } = await paused.try(["get", "key", "--command-timeout=500ms"]);
    assert.match(stderr, /deadline exceeded/);

    const reading = paused.do(["get", "key"]);
    cluster.process(leader).resume();
    assert.equal(await reading, "key\nduring\n");
    await paused.do(["put", "key", "after"]);
    await watching.prints(/^after$/m);
    assert.equal(watching.stdout, "PUT\nkey\nbefore\nPUT\nkey\nduring\nPUT\nkey\nafter\n");
    await watching.interrupt();
  }));
