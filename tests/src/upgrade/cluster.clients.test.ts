/** A cluster's services go on with the directories and the backups of each release, and beside the last one. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";

import { type Cluster, NAMES, withCluster } from "@quorate/testkit/cluster";
import { CURRENT, LAST_RELEASE, testOnReleases } from "@quorate/testkit/releases";
import { until } from "@quorate/testkit/wait";

import { agree } from "../etcd/checks.ts";
import { Load } from "../etcd/load.ts";
import { callEtcd, Clients, restoreAll, SERVICES, succeeds } from "./services.fixture.ts";

const OPTIONS = { services: SERVICES, flags: ["--checkpoint-bytes", "65536"] };
/** The services that `OPTIONS` starts have these groups. */
const GROUPS = [1, 2, 3, 40];

/** Returns what etcd has besides the keys' present values: their history up to a revision, its leases and its users. */
async function restOfEtcd(cluster: Cluster, revision: unknown) {
  const { hash, compact_revision } = await callEtcd(cluster, "maintenance/hashkv", { revision });
  const { grantedTTL, keys } = await callEtcd(cluster, "lease/timetolive", { ID: 7, keys: true });
  const { users } = await callEtcd(cluster, "auth/user/list", {});
  return { hash, compact_revision, grantedTTL, keys, users };
}

function hasCheckpoints(cluster: Cluster): boolean {
  const files = fs.readdirSync(path.join(cluster.dataDir("n1"), "wal"));
  return GROUPS.every((id) => files.some((file) => file.startsWith(`checkpoint-${id}-`) && file.endsWith(".ckpt")));
}

testOnReleases("the services go on after a kill of all nodes, and from a backup", (release) =>
  withCluster({ ...OPTIONS, program: release.command }, async (cluster) => {
    const backup = path.join(cluster.directory, "backup");
    await using old = new Clients(release, cluster, "n1");
    await old.write("checkpoint");
    await callEtcd(cluster, "kv/compaction", { revision: 3 });
    await callEtcd(cluster, "lease/grant", { ID: 7, TTL: 1_000_000 });
    await callEtcd(cluster, "kv/put", { key: btoa("leased"), lease: 7 });
    await callEtcd(cluster, "auth/user/add", { name: "ada", password: "secret" });
    await old.pad();
    await until("each service has a checkpoint", () => hasCheckpoints(cluster));
    const tokens = await old.write("log");
    const { revision } = (await callEtcd(cluster, "kv/range", { key: btoa("leased") }))["header"] as { revision: 1 };
    const rest = await restOfEtcd(cluster, revision);
    assert.deepEqual([rest.users, rest.keys], [["ada"], [btoa("leased")]]);
    await succeeds(release, "backup", backup, "--endpoints", cluster.http("n1"));
    await old[Symbol.asyncDispose]();
    await using holder = new Clients(CURRENT, cluster, "n1");
    const lock = await holder.cell.lock("/held");

    await cluster.killAll();
    cluster.program = CURRENT.command;
    await cluster.start(...NAMES);
    const checkAll = async (names: readonly (typeof NAMES)[number][]) => {
      for (const name of names) {
        await using clients = new Clients(CURRENT, cluster, name);
        for (const written of ["checkpoint", "log"]) await clients.check(written);
        const later = await clients.write(`new-${name}`);
        assert.ok(later.every((token, at) => token > tokens[at]!));
        await clients.check(`new-${name}`);
      }
    };
    await checkAll(NAMES);
    assert.deepEqual(await restOfEtcd(cluster, revision), rest);
    assert.equal(await holder.cell.check(lock.sequencer), true, "a session outlives the upgrade with its lock");
    await agree(cluster);
    await holder[Symbol.asyncDispose]();

    const needless = await CURRENT.quorate("restore", backup, "--data-dir", cluster.dataDir("n4"), "--keyspace", "a");
    assert.match(needless.stderr, /has no key spaces/);
    await restoreAll(cluster, backup);
    await checkAll(["n1"]);
    // Only this flag keeps etcd's history.
    await restoreAll(cluster, backup, "--reuse-tokens");
    await checkAll(["n1"]);
    assert.deepEqual(await restOfEtcd(cluster, revision), rest);
  }),
);

test("nodes of the last release are upgraded one by one, and one goes back, while the clients of both releases write", (t) =>
  withCluster({ ...OPTIONS, program: LAST_RELEASE.command }, async (cluster) => {
    const load = new Load(cluster);
    load.start();
    await load.moves(50);
    const steps = [
      ["n1", CURRENT, LAST_RELEASE],
      ["n2", CURRENT, LAST_RELEASE],
      ["n1", LAST_RELEASE, CURRENT],
      ["n3", CURRENT, CURRENT],
      ["n1", CURRENT, LAST_RELEASE],
    ] as const;
    for (const [step, [name, ofNode, ofClients]] of steps.entries()) {
      cluster.program = ofNode.command;
      await cluster.process(name).terminate();
      await cluster.start(name);
      await load.moves(50);
      await using clients = new Clients(ofClients, cluster, name);
      await clients.write(`step-${step}`);
      for (let earlier = 0; earlier <= step; earlier++) await clients.check(`step-${earlier}`);
    }
    await load.stop();
    t.diagnostic(await load.check(cluster.endpoints()));
    await agree(cluster);
    for (const name of NAMES) assert.doesNotMatch(cluster.log(name), /the state differs/);
  }));
