/** The subcommands of etcdctl that keep running or need a second client, each through several members. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { type Cluster, withCluster } from "@quorate/testkit/cluster";
import { addUsers, Etcdctl } from "@quorate/testkit/peers/etcdctl";
import { until } from "@quorate/testkit/wait";

/** A client for each member. */
type Clients = readonly [Etcdctl, Etcdctl, Etcdctl];

function queued(etcdctl: Etcdctl, name: string, count: number): Promise<boolean> {
  return until(`${count} clients are in the queue of ${name}`, async () => {
    return (await etcdctl.json("get", `${name}/`, "--prefix")).count === count;
  });
}

async function lock([first, second, third]: Clients): Promise<void> {
  const holder = first.talk("lock", "jobs");
  await holder.prints(/^jobs\/\w+$/m);
  const waiter = second.talk("lock", "jobs", "echo", "locked");
  await queued(third, "jobs", 2);
  assert.equal(waiter.stdout, "");
  await holder.interrupt();
  assert.equal(await waiter.ended(), 0);
  assert.equal(waiter.stdout, "locked\n");
  assert.equal(await third.do(["get", "jobs/", "--prefix"]), "");
}

async function elect([first, second, third]: Clients): Promise<void> {
  const leader = first.talk("elect", "chief", "one");
  await leader.prints(/^chief\/\w+\none$/m);
  const observer = third.talk("elect", "--listen", "chief");
  await observer.prints(/^one$/m);
  const candidate = second.talk("elect", "chief", "two");
  await queued(third, "chief", 2);
  assert.equal(candidate.stdout, "");
  await leader.interrupt();
  await candidate.prints(/^chief\/\w+\ntwo$/m);
  await observer.prints(/^two$/m);
  await observer.interrupt();
  await candidate.interrupt();
}

async function mirror([first, , third]: Clients, cluster: Cluster): Promise<void> {
  const copied = (expected: string): Promise<boolean> => {
    return until(`the copy is ${expected}`, async () => {
      return (await third.do(["get", "to/", "--prefix"])) === expected;
    });
  };
  await first.do(["put", "from/old", "1"]);
  const prefixes = ["--prefix", "from/", "--dest-prefix", "to/"];
  const mirroring = first.talk("make-mirror", ...prefixes, cluster.etcd("n2"));
  await copied("to/old\n1\n");
  await first.do(["put", "from/new", "2"]);
  await first.do(["del", "from/old"]);
  await copied("to/new\n2\n");
  await mirroring.interrupt();
}

async function disarm([first, second]: Clients, cluster: Cluster): Promise<void> {
  const alarms = (etcdctl: Etcdctl): Promise<string> => etcdctl.do(["alarm", "list"]);
  // Raise the alarm through the JSON gateway, because etcdctl has no command for that.
  const body = JSON.stringify({ action: "ACTIVATE", memberID: "7", alarm: "NOSPACE" });
  const url = `http://${cluster.etcd("n3")}/v3/maintenance/alarm`;
  assert.equal((await fetch(url, { method: "POST", body })).status, 200);
  for (const each of [first, second]) assert.match(await alarms(each), /^memberID:7 alarm:NOSPACE/);
  assert.match((await first.try(["put", "key", "1"])).stderr, /database space exceeded/);
  assert.match(await second.do(["alarm", "disarm"]), /^memberID:7 alarm:NOSPACE/);
  assert.equal(await alarms(first), "");
  await first.do(["put", "key", "1"]);
}

async function passwd([first, second]: Clients): Promise<void> {
  await addUsers(first);
  const change = ["user", "passwd", "ann", "--interactive=false", "--user", "root:secret"];
  assert.equal(await first.do(change, "new\n"), "Password updated\n");
  await second.do(["put", "ann/1", "1", "--user", "ann:new"]);
  const { stderr } = await second.try(["get", "ann/1", "--user", "ann:pw"]);
  assert.match(stderr, /authentication failed/);
}

test("etcdctl with three members", (t) =>
  withCluster({ services: "etcd" }, async (cluster) => {
    const at = (name: "n1" | "n2" | "n3"): Etcdctl => new Etcdctl(cluster.etcd(name));
    const clients: Clients = [at("n1"), at("n2"), at("n3")];
    await t.test("lock runs its command after the holder has ended", () => lock(clients));
    await t.test("elect makes the next candidate the leader", () => elect(clients));
    await t.test("make-mirror copies keys and their changes", () => mirror(clients, cluster));
    await t.test("alarm disarm allows writes again", () => disarm(clients, cluster));
    // This subtest must come last, because it enables authentication.
    await t.test("user passwd replaces the password", () => passwd(clients));
  }));
