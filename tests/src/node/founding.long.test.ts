/**
 * A cluster is founded once, whatever happens to its founders, its copies and its addresses. The nodes are real
 * processes.
 */

import assert from "node:assert/strict";
import { once } from "node:events";
import fs from "node:fs";
import net from "node:net";
import path from "node:path";
import { test } from "node:test";

import { connect } from "quorate";

import { copyDataDirectory } from "@quorate/testkit/cleanup";
import { ownAddress } from "@quorate/testkit/addresses";
import { Cluster, type ClusterOptions, NAMES, type NodeName, withCluster } from "@quorate/testkit/cluster";
import { quorate } from "@quorate/testkit/node-process";
import { Program } from "@quorate/testkit/programs";
import { withServers } from "@quorate/testkit/servers";
import { until } from "@quorate/testkit/wait";

import { readAdmissionState } from "../../../runtime/host/dist/index.js";
import { PASSING } from "./disk.ts";
import { change, members } from "./member-commands.ts";

const REJOINING: ClusterOptions = { services: "etcd", flags: ["--rejoin"] };

async function put(cluster: Cluster, name: NodeName, value: string): Promise<void> {
  await using q = connect(cluster.etcd(name));
  await until(`${name} takes a write`, () => q.put("key", value).then(() => true));
}

async function has(cluster: Cluster, name: NodeName, value: string): Promise<void> {
  await using q = connect(cluster.etcd(name));
  const { read } = await until(`${name} answers`, async () => ({ read: await q.get("key") }));
  assert.equal(read, value, `the value at ${name}`);
}

async function wipe(cluster: Cluster, ...names: readonly NodeName[]): Promise<void> {
  await Promise.all(names.map((name) => cluster.kill(name)));
  for (const name of names) fs.rmSync(cluster.dataDir(name), { recursive: true });
}

async function add(cluster: Cluster, name: NodeName, through: NodeName): Promise<void> {
  await change(cluster.http(through), "add", name, "--address", cluster.peer(name));
  cluster.launchAdded(name, cluster.peer(through));
  await cluster.takesPart(name, "voters");
}

/** Replaces the founders n2 and n3 by n4 and n5. */
async function replaceFounders(cluster: Cluster): Promise<void> {
  for (const [former, added] of [
    ["n2", "n4"],
    ["n3", "n5"],
  ] as const) {
    await add(cluster, added, "n1");
    await change(cluster.http("n1"), "remove", former);
    await cluster.process(former).ended();
  }
}

function logs(cluster: Cluster, name: NodeName, text: RegExp): Promise<unknown> {
  return until(`${name} logs ${text.source}`, () => text.test(cluster.log(name)));
}

function setAside(cluster: Cluster): readonly string[] {
  return NAMES.flatMap((name) => fs.readdirSync(cluster.dataDir(name))).filter((name) =>
    /set-aside|REJECTED/.test(name),
  );
}

test("empty nodes found a cluster only after quorate init, and each founding draws another id", () =>
  withServers(new Cluster({ ...REJOINING, initializes: false }), async (cluster) => {
    const init = () => quorate("init", "--data-dir", cluster.dataDir("n2"));
    const ids = new Set<string>();
    for (const round of [1, 2]) {
      for (const name of NAMES) cluster.launch(name);
      await until("n1 asks for it", async () => (await cluster.status("n1")).reason.includes("run quorate init"));
      assert.equal((await init()).status, 0);
      await cluster.serving(...NAMES);
      for (const name of NAMES) ids.add((await cluster.status(name)).clusterId);
      assert.equal(ids.size, round);
      assert.match((await init()).stdout, /already belongs to the cluster/);
      await wipe(cluster, ...NAMES);
    }
  }));

test("the only founder of a cluster that has grown rejoins it after losing its disk", () =>
  withCluster({ ...REJOINING, names: ["n1"] }, async (cluster) => {
    await put(cluster, "n1", "kept");
    for (const name of ["n2", "n3"] as const) await add(cluster, name, "n1");
    await wipe(cluster, "n1");
    cluster.launch("n1");
    await cluster.takesPart("n1", "voters");
    await has(cluster, "n1", "kept");

    // An operator founds a second cluster by mistake. It stops, and keeps what it has accepted.
    await wipe(cluster, "n1");
    await cluster.killAll();
    cluster.init("n1");
    await cluster.start("n1");
    await put(cluster, "n1", "astray");
    for (const name of ["n2", "n3"] as const) cluster.launchAdded(name, cluster.peer("n1"));
    for (const n1 of [cluster.process("n1"), undefined]) {
      const second = n1 ?? cluster.launch("n1");
      assert.equal(await second.ended(), 1);
      assert.match(second.errorLines.join(), /n1 belongs to a second cluster.*Its data is kept/);
    }
    await has(cluster, "n2", "kept");
    assert.deepEqual(setAside(cluster), []);
  }));

test("a node that was started without --cluster refuses to be one of several members", () =>
  withServers(new Cluster({ ...REJOINING, names: ["n1"], initializes: false }), async (cluster) => {
    const alone = { "--cluster": undefined, "--port-base": String(cluster.base("n1")) };
    cluster.launch("n1", alone);
    await put(cluster, "n1", "kept");
    const refused = await members(cluster.http("n1"), "add", "n2", "--address", cluster.peer("n2"));
    assert.match(refused.stderr, /n1 is set up to run alone.*--cluster/);
    await cluster.kill("n1");
    await cluster.start("n1");
    await add(cluster, "n2", "n1");
    await has(cluster, "n2", "kept");
    await cluster.kill("n1");
    const n1 = cluster.launch("n1", alone);
    assert.equal(await n1.ended(), 1);
    assert.match(n1.errorLines.join(), /n1 is set up to run alone/);
  }));

test("five members survive the lost disks of the two founders among them", () =>
  withCluster(REJOINING, async (cluster) => {
    await put(cluster, "n1", "kept");
    for (const name of ["n4", "n5", "n6"] as const) await add(cluster, name, "n1");
    await change(cluster.http("n1"), "remove", "n3");
    await wipe(cluster, "n1", "n2");
    for (const name of ["n1", "n2"] as const) cluster.launch(name);
    for (const name of ["n1", "n2"] as const) await has(cluster, name, "kept");
  }));

test("two founders that have lost their disks serve nothing while the third is down, or after it has returned", () =>
  withCluster(REJOINING, async (cluster) => {
    await put(cluster, "n1", "kept");
    await cluster.kill("n3");
    await wipe(cluster, "n1", "n2");
    cluster.init("n1");
    for (const name of ["n1", "n2"] as const) cluster.launch(name);
    await logs(cluster, "n1", /founding one needs all members: waiting for n3/);
    cluster.launch("n3");
    await logs(cluster, "n1", /the disk of n1 is not a member of etcd yet/);
    for (const name of NAMES) assert.equal((await cluster.status(name)).healthy, false);
    assert.deepEqual(setAside(cluster), []);
  }));

test("after two founders were replaced, the third rejoins, and a new service begins with the present members", () =>
  withCluster(REJOINING, async (cluster) => {
    await put(cluster, "n1", "kept");
    await replaceFounders(cluster);
    await wipe(cluster, "n1");
    cluster.launch("n1");
    await cluster.takesPart("n1", "voters");
    await has(cluster, "n1", "kept");

    const present = ["n1", "n4", "n5"] as const;
    const flags = {
      "--cluster": present.map((name) => `${name}=${cluster.peer(name)}`).join(","),
      "--services": "etcd,zookeeper",
    };
    for (const name of present) {
      await cluster.kill(name);
      cluster.launch(name, flags);
    }
    for (const name of present) await cluster.takesPart(name, "voters");
    const { groups } = await cluster.status("n4");
    assert.deepEqual(
      groups.map(({ voters }) => voters),
      [present, present],
    );

    // The settings now list the present members instead of the founders.
    await wipe(cluster, "n4");
    cluster.launch("n4", flags);
    await cluster.takesPart("n4", "voters");
  }));

test("a service that is added while a member is down harms no other, and begins when that member is removed", () =>
  withCluster(REJOINING, async (cluster) => {
    await cluster.killAll();
    for (const name of ["n1", "n2"] as const) cluster.launch(name, { "--services": "chubby,etcd" });
    await until("status tells the two services apart", async () => {
      const { stdout } = await quorate("status", "--endpoints", cluster.http("n1"));
      return /^etcd works/m.test(stdout) && /^chubby cannot commit/m.test(stdout);
    });
    await change(cluster.http("n1"), "remove", "n3");
    await cluster.takesPart("n1", "voters");
  }));

test("a service that is added while a learner is down begins", () =>
  withCluster(REJOINING, async (cluster) => {
    await change(cluster.http("n1"), "add", "n4", "--address", cluster.peer("n4"), "--learner");
    cluster.launchAdded("n4", cluster.peer("n1"));
    await cluster.takesPart("n4", "learners");
    await cluster.killAll();
    for (const name of NAMES) cluster.launch(name, { "--services": "etcd,chubby" });
    await cluster.serving(...NAMES);
    const backup = await quorate("backup", path.join(cluster.directory, "backup"), "--endpoints", cluster.http("n1"));
    assert.match(backup.stdout, /chubby/);
    cluster.launchAdded("n4", cluster.peer("n1"), ["--services", "etcd,chubby"]);
    await cluster.takesPart("n4", "learners");
  }));

test("an added member whose --join names only a removed member waits after losing its disk, and says what to set", () =>
  withCluster(REJOINING, async (cluster) => {
    await put(cluster, "n1", "kept");
    await add(cluster, "n4", "n1");
    await change(cluster.http("n2"), "remove", "n1");
    await cluster.process("n1").ended();
    await wipe(cluster, "n4");
    const flags = ["--name", "n4", "--data-dir", cluster.dataDir("n4"), "--rejoin", "--join", cluster.peer("n1")];
    const n4 = new Program(process.execPath, [cluster.program, "serve", ...flags]);
    await n4.prints(/put present members there/);
    await n4.killed();
    cluster.launchAdded("n4", `${cluster.peer("n1")},${cluster.peer("n2")}`, ["--rejoin"]);
    await has(cluster, "n4", "kept");
  }));

test("a cluster with its own token is founded, although a member of a retired one still dials its nodes", () =>
  withCluster(REJOINING, async (cluster) => {
    await add(cluster, "n4", "n1");
    await wipe(cluster, ...NAMES);
    assert.equal((await quorate("init", "--data-dir", cluster.dataDir("n1"))).status, 0);
    for (const name of NAMES) {
      cluster.launch(name, { "--cluster-token": "new" });
      if (name === "n1") await logs(cluster, "n4", /n1 belongs to a cluster with another name or token/);
    }
    await put(cluster, "n1", "new");
    await has(cluster, "n3", "new");
    assert.deepEqual(setAside(cluster), []);
  }));

test("a member with a new disk is ready only when it votes in every service", () =>
  withCluster({ ...REJOINING, services: "etcd,zookeeper" }, async (cluster) => {
    const readiness = async (): Promise<string> => {
      const response = await fetch(`http://${cluster.etcd("n3")}/readyz?verbose`);
      return `${response.status} ${await response.text()}`;
    };
    await wipe(cluster, "n3");
    // The other members no longer run ZooKeeper, so only etcd can enter the new disk.
    for (const name of ["n1", "n2"] as const) {
      await cluster.kill(name);
      cluster.launch(name, { "--services": "etcd" });
    }
    cluster.launch("n3");
    await put(cluster, "n3", "served");
    assert.match(await readiness(), /^503 .*does not vote in zookeeper yet/s);
    for (const name of ["n1", "n2"] as const) await cluster.kill(name);
    await cluster.start("n1", "n2");
    await until("n3 is ready", async () => (await readiness()).startsWith("200"));
  }));

test("a cluster whose founders were replaced moves to new addresses as a whole", () =>
  withCluster(REJOINING, async (cluster) => {
    await put(cluster, "n1", "kept");
    await replaceFounders(cluster);
    await cluster.killAll();
    const moved = new Cluster({ ...REJOINING, names: ["n1", "n4", "n5"], initializes: false });
    await withServers(moved, async () => {
      for (const name of moved.names) copyDataDirectory(cluster.dataDir(name), moved.dataDir(name));
      await moved.start(...moved.names);
      await has(moved, "n5", "kept");
      await until("status finds all members at their new addresses", async () => {
        const { status, stdout } = await quorate("status", "--endpoints", moved.http("n1"));
        return status === 0 && !stdout.includes("unreachable");
      });
      for (const name of ["n4", "n5"] as const) {
        await change(moved.http("n1"), "update", name, "--address", moved.peer(name));
      }
    });
  }));

for (const isBehind of [true, false]) {
  test(`copies of all directories that start elsewhere do not harm the originals, ${isBehind ? "although" : "even if not"} outdated`, () =>
    withCluster({ ...REJOINING, tls: true }, async (cluster) => {
      const copyOf = (name: NodeName): string => path.join(cluster.directory, `copy-${name}`);
      for (const name of NAMES) cluster.process(name).pause();
      for (const name of NAMES) copyDataDirectory(cluster.dataDir(name), copyOf(name));
      for (const name of NAMES) cluster.process(name).resume();
      const restart = (): Promise<void> => cluster.killAll().then(() => cluster.start(...NAMES));
      if (isBehind) await restart();
      const host = ownAddress();
      const copies = NAMES.map((name) => cluster.launchAside(name, { "--data-dir": copyOf(name), "--host": host }));
      const hasStarted = (name: NodeName): boolean => {
        return isBehind
          ? readAdmissionState(copyOf(name))?.quarantine !== undefined
          : readAdmissionState(copyOf(name))?.disk.runCount === 2;
      };
      await until("the copies have started, and know if they are outdated", () => NAMES.every(hasStarted));
      for (const each of copies) await each.serves("http");
      await restart();
      await Promise.all(copies.map((each) => each.killed()));
      await restart();
      assert.deepEqual(setAside(cluster), []);
    }));
}

test("a foreign node with the same names at a member's address does no harm, to a disk with data or without", (t) =>
  withCluster(REJOINING, (other) =>
    withCluster(REJOINING, async (cluster) => {
      await wipe(other, "n1");
      other.launch("n1");
      await other.takesPart("n1", "voters");
      await put(cluster, "n1", "kept");
      await cluster.kill("n3");
      const sockets = new Set<net.Socket>();
      const detour = net.createServer((near) => {
        const far = net.connect(other.base("n3") + 1, other.host);
        for (const socket of [near, far]) sockets.add(socket.on("error", () => {}));
        near.pipe(far).pipe(near);
      });
      const close = (): void => (detour.close(), sockets.forEach((socket) => socket.destroy()));
      t.after(close);
      await once(detour.listen(cluster.base("n3") + 1, cluster.host), "listening");
      await logs(cluster, "n1", /n3 belongs to another cluster, which was founded separately/);
      await put(cluster, "n1", "still served");

      await cluster.kill("n1");
      fs.renameSync(cluster.dataDir("n1"), path.join(cluster.directory, "own"));
      await cluster.kill("n2");
      cluster.launch("n1");
      await logs(cluster, "n1", /n3 lists all members at other addresses/);
      assert.equal((await cluster.status("n1")).clusterId, "");
      close();
      await cluster.start("n2", "n3");
      await has(cluster, "n1", "still served");
      await other.serving(...NAMES);
    }),
  ));

test("after snapshots from different times were put back, the outdated disks abstain until quorate resume", () =>
  withCluster(REJOINING, async (cluster) => {
    const snapshot = (name: NodeName): string => path.join(cluster.directory, `snapshot-${name}`);
    for (const name of NAMES) {
      await cluster.kill(name);
      copyDataDirectory(cluster.dataDir(name), snapshot(name));
      await cluster.start(name);
      await put(cluster, name, name);
      for (const peer of cluster.others(name)) await until(async () => (await cluster.status(peer)).peers[name]);
    }
    await cluster.killAll();
    for (const name of NAMES) copyDataDirectory(snapshot(name), cluster.dataDir(name));
    const resume = () => quorate("resume", "--endpoints", cluster.http("n2"));
    const doctor = async () => (await quorate("doctor", "--endpoints", cluster.http("n2"))).stdout;
    for (const name of ["n2", "n3"] as const) cluster.launch(name);
    await logs(cluster, "n2", /older copy/);
    assert.match((await resume()).stderr, /nothing was changed: .* every voter runs/);
    cluster.launch("n1");
    for (const name of ["n1", "n2"] as const) {
      await until(`${name} is quarantined`, async () =>
        /older copy.*keeps its data/.test((await cluster.status(name)).reason),
      );
    }
    await until("doctor names the way out", async () =>
      /quorate resume goes on from the disk of n3/.test(await doctor()),
    );
    assert.deepEqual(setAside(cluster), []);

    assert.match((await resume()).stdout, /resumes from the disk of n3/);
    for (const name of ["n1", "n2"] as const) {
      assert.equal(await cluster.process(name).ended(), PASSING);
      cluster.launch(name);
    }
    for (const name of NAMES) await cluster.takesPart(name, "voters");
    await has(cluster, "n1", "n2");
    assert.match(cluster.log("n3"), /and the restore are lost/);
    assert.match(await doctor(), /has resumed from rolled-back disks .* writes may be lost/);
  }));

test("a rolled-back disk is set aside once the other members have gone on without it", () =>
  withCluster(REJOINING, async (cluster) => {
    const old = path.join(cluster.directory, "old");
    await cluster.kill("n2");
    copyDataDirectory(cluster.dataDir("n2"), old);
    await cluster.start("n2");
    await put(cluster, "n2", "kept");
    await cluster.kill("n2");
    copyDataDirectory(old, cluster.dataDir("n2"));
    assert.equal(await cluster.launch("n2").ended(), PASSING);
    assert.deepEqual((await cluster.status("n1")).group.voters, ["n1", "n3"]);
    cluster.launch("n2");
    await cluster.takesPart("n2", "voters");
    await has(cluster, "n2", "kept");
  }));

test("members that were restored from different backups refuse each other, even with the same token", () =>
  withCluster(REJOINING, async (cluster) => {
    const backups = ["first", "second"].map((name) => path.join(cluster.directory, name));
    for (const file of backups) {
      await put(cluster, "n1", path.basename(file));
      assert.equal((await quorate("backup", file, "--endpoints", cluster.http("n1"))).status, 0);
    }
    await wipe(cluster, ...NAMES);
    const list = NAMES.map((name) => `${name}=${cluster.peer(name)}`).join(",");
    for (const name of NAMES) {
      const place = [
        "--data-dir",
        cluster.dataDir(name),
        "--name",
        name,
        "--cluster",
        list,
        "--cluster-token",
        "again",
      ];
      const { status, stderr } = await quorate("restore", backups[name === "n3" ? 1 : 0]!, ...place);
      assert.equal(status, 0, stderr);
    }
    await cluster.start("n1", "n2");
    cluster.launch("n3");
    await logs(cluster, "n3", /n1 was restored from another backup/);
    assert.equal((await cluster.status("n3")).healthy, false);
    await has(cluster, "n1", "first");
  }));

test("a wiped founder of a restored cluster rejoins it, although a member of the old cluster still dials it", () =>
  withCluster(REJOINING, async (cluster) => {
    await add(cluster, "n4", "n1");
    await put(cluster, "n1", "saved");
    const file = path.join(cluster.directory, "backup");
    assert.equal((await quorate("backup", file, "--endpoints", cluster.http("n1"))).status, 0);
    await wipe(cluster, ...NAMES);
    const list = NAMES.map((name) => `${name}=${cluster.peer(name)}`).join(",");
    for (const name of NAMES) {
      const place = ["--data-dir", cluster.dataDir(name), "--name", name, "--cluster", list, "--force"];
      assert.equal((await quorate("restore", file, ...place)).status, 0);
    }
    await cluster.start(...NAMES);
    for (const name of NAMES) await cluster.takesPart(name, "voters");
    const idAt = async (name: NodeName): Promise<unknown> => {
      const response = await fetch(`http://${cluster.etcd(name)}/v3/maintenance/status`, {
        method: "POST",
        body: "{}",
      });
      return /"cluster_id":"\d+"/.exec(await response.text())![0];
    };
    await wipe(cluster, "n2");
    await cluster.kill("n1");
    await cluster.kill("n3");
    cluster.launch("n2");
    await logs(cluster, "n2", /n2 joins the cluster/);
    await cluster.start("n1", "n3");
    await cluster.takesPart("n2", "voters");
    await has(cluster, "n2", "saved");
    assert.equal(await idAt("n2"), await idAt("n1"));
  }));
