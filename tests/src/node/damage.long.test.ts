/**
 * Flips bits on the disks of real node processes. The damage must affect only the data that it hit, and the cluster
 * must recover without an operator.
 */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test } from "node:test";

import { type Cluster, NAMES, type NodeName, testOnEngines, withCluster } from "@quorate/testkit/cluster";
import { quorate } from "@quorate/testkit/node-process";
import { type Ran, run } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";
import type { Etcd3 } from "etcd3";
import { connect as connectAny } from "quorate";

import { agree, works } from "../etcd/checks.ts";
import { connect } from "../etcd/client.ts";
import { flipBit, flipValue, loseVotes, walFiles } from "./disk.ts";

const KEYS = 150;
/** Flags that turn off the background scrub, so that a client's request is the first to encounter the damage. */
const NO_SCRUB = ["--scrub-ms", "0"];

const markerOf = (key: number | string): string => `<value ${key}>`;
const valueOf = (key: number | string): string => markerOf(key).padEnd(2000, "x");

function command(cluster: Cluster, name: NodeName, ...words: readonly string[]): Promise<Ran> {
  return quorate(...words, "--endpoints", cluster.http(name));
}

async function using<T>(cluster: Cluster, name: NodeName, use: (client: Etcd3) => Promise<T>): Promise<T> {
  const client = connect(cluster.etcd(name));
  try {
    return await use(client);
  } finally {
    client.close();
  }
}

/** The sum of a node's metrics that begin with this text. */
async function metric(cluster: Cluster, name: NodeName, start: string): Promise<number> {
  const lines = (await (await fetch(`http://${cluster.http(name)}/metrics`)).text()).split("\n");
  const values = lines.filter((line) => line.startsWith(`quorate_${start}`));
  return values.reduce((sum, line) => sum + Number(line.split(" ").at(-1)), 0);
}

function events(cluster: Cluster, name: NodeName, type: string, group = "etcd"): Promise<number> {
  return metric(cluster, name, `events_total{group="${group}",type="${type}"}`);
}

/**
 * Makes all nodes take a checkpoint, so that a restart does not undo the damage by replaying the values from the log.
 */
async function checkpoint(cluster: Cluster, group: string): Promise<void> {
  const defrag = async (name: NodeName): Promise<void> => {
    const { status, stderr } = await command(cluster, name, "consensus", "defrag", group);
    assert.equal(status, 0, stderr);
  };
  await Promise.all(cluster.names.map(defrag));
}

async function fill(cluster: Cluster): Promise<void> {
  await works(cluster, "n1");
  await using(cluster, "n1", (client) =>
    Promise.all(Array.from({ length: KEYS }, (_, key) => client.put(`key${key}`).value(valueOf(key)).exec())),
  );
  await cluster.caughtUp(...cluster.names);
  await checkpoint(cluster, "etcd");
}

function hasSetAside(cluster: Cluster, name: NodeName): boolean {
  return fs.readdirSync(cluster.dataDir(name)).some((each) => each.startsWith("set-aside-"));
}

/** Kills all nodes, and on each one damages the values of the keys that `keysOf` returns for it. */
async function damage(cluster: Cluster, keysOf: (index: number) => readonly (number | string)[]): Promise<void> {
  await cluster.killAll();
  for (const [index, name] of cluster.names.entries()) {
    for (const key of keysOf(index)) flipValue(cluster.dataDir(name), markerOf(key));
  }
}

test("members with different damaged values fetch only those, for a get, a command, a range, a hash and a backup", () =>
  withCluster({ flags: NO_SCRUB }, async (cluster) => {
    await fill(cluster);
    await damage(cluster, (index) => [0, 10, 20, 30, 140].map((key) => key + index));
    await cluster.start(...cluster.names);
    for (const [index, name] of cluster.names.entries()) {
      await works(cluster, name);
      await using(cluster, name, async (client) => {
        assert.equal(await client.get(`key${index}`).string(), valueOf(index));
        // Every member applies these commands, so the member with the damaged value runs into it while applying the
        // log.
        const [compared, replaced] = [10 + ((index + 1) % 3), 20 + index];
        const txn = client.if(`key${compared}`, "Value", "==", valueOf(compared));
        assert.ok((await txn.then(client.put("compared").value("yes")).commit()).succeeded);
        const previous = await client.put(`key${replaced}`).value("new").getPrevious();
        assert.equal(previous.value.toString(), valueOf(replaced));
        const all = await client.getAll().prefix("key3").strings();
        assert.equal(all[`key3${index}`], valueOf(30 + index));
      });
    }
    const saved = await command(cluster, "n1", "backup", `${cluster.dataDir("n1")}.backup`);
    assert.equal(saved.status, 0, saved.stderr);
    assert.doesNotMatch(saved.stdout, /Omitted/);
    await works(cluster, "n1");
    await agree(cluster);
    for (const name of cluster.names) {
      assert.deepEqual([await events(cluster, name, "valueRepaired"), await events(cluster, name, "restored")], [5, 0]);
    }
    assert.match(cluster.log("n2"), /the value of key \\"key1\\" at revision \d+ was repaired/);
  }));

test("the scrub repairs values that no client reads, and replaces a damaged checkpoint and segment while the node runs", () =>
  withCluster({ flags: ["--scrub-ms", "200"] }, async (cluster) => {
    await fill(cluster);
    await damage(cluster, (index) => [index]);
    await cluster.start(...cluster.names);
    for (const name of cluster.names) {
      await until(`${name} repairs its value`, async () => (await events(cluster, name, "valueRepaired")) === 1);
    }
    for (const [count, kind] of (["checkpoint", "segment"] as const).entries()) {
      // Write a record after the last checkpoint, because the scrub skips log segments that no group still needs.
      await works(cluster, "n1");
      flipBit(walFiles(cluster.dataDir("n1"), kind).at(-1)!);
      await until(`n1 replaces its ${kind}`, async () => {
        const found = await metric(cluster, "n1", "scrub_found_files_total");
        return found === count + 1 && (await metric(cluster, "n1", "scrub_damaged_files")) === 0;
      });
    }
    assert.ok((await metric(cluster, "n1", "scrub_finished_timestamp_seconds")) > 0);
    const { stdout } = await command(cluster, "n1", "doctor");
    assert.match(stdout, /5 damaged items repaired; the scrub finished .* ago on n1/);
    await cluster.kill("n1");
    await cluster.start("n1");
    await works(cluster, "n1");
    await agree(cluster);
  }));

/** Runs a test on a cluster whose nodes heed {@link breakBlock}. */
async function withBadBlocks(names: readonly NodeName[], body: (cluster: Cluster) => Promise<void>): Promise<void> {
  process.env["NODE_OPTIONS"] = `--import ${new URL("bad-blocks.js", import.meta.url).href}`;
  try {
    await withCluster({ names, flags: ["--rejoin", "--scrub-ms", "200"] }, body);
  } finally {
    delete process.env["NODE_OPTIONS"];
  }
}

/** Makes the block with a key's value unreadable, and returns the path of its file. */
function breakBlock(cluster: Cluster, name: NodeName, key: number): string {
  const directory = path.join(cluster.dataDir(name), "values");
  const file = path.join(
    directory,
    fs.readdirSync(directory).find((each) => each.endsWith(".mdb"))!,
  );
  fs.writeFileSync(`${file}.next`, String(fs.readFileSync(file).indexOf(markerOf(key))));
  fs.renameSync(`${file}.next`, `${file}.bad`);
  return file;
}

test("members whose disks all have an unreadable block say so, and fetch the values in it without a restart", () =>
  withBadBlocks(NAMES, async (cluster) => {
    await fill(cluster);
    for (const [index, name] of cluster.names.entries()) breakBlock(cluster, name, 20 + 50 * index);
    for (const name of cluster.names) {
      await until(`${name} repairs its values`, async () => (await events(cluster, name, "valueRepaired")) > 0);
      assert.match(cluster.log(name), /the disk cannot read a part of \S+\.mdb; the values in it are fetched/);
    }
    await works(cluster, "n1");
    await agree(cluster);
    await checkpoint(cluster, "etcd");
    for (const name of cluster.names) {
      assert.equal(await events(cluster, name, "restored"), 0);
      assert.doesNotMatch(cluster.log(name), /has failed/);
      assert.ok(!hasSetAside(cluster, name));
    }
  }));

test("a single member reports an unreadable block, and does not overwrite it", () =>
  withBadBlocks(["n1"], async (cluster) => {
    await fill(cluster);
    const file = breakBlock(cluster, "n1", 20);
    await until("the scrub finds it", async () => (await metric(cluster, "n1", "scrub_damaged_files")) === 1);
    assert.match((await command(cluster, "n1", "doctor")).stdout, /the disk of n1 cannot read a part of \S+\.mdb/);
    assert.ok(fs.existsSync(`${file}.bad`));
    await works(cluster, "n1");
  }));

function flipCheckpoint(dataDir: string): void {
  flipBit(walFiles(dataDir, "checkpoint").at(-1)!);
}

testOnEngines(
  "a cluster comes back by itself after two members have lost a checkpoint, or their files of values",
  (engine) =>
    withCluster({ engine, flags: ["--rejoin"] }, async (cluster) => {
      await fill(cluster);
      const removeValues = (dataDir: string): void => fs.rmSync(path.join(dataDir, "values"), { recursive: true });
      for (const harm of [flipCheckpoint, removeValues]) {
        await cluster.killAll();
        for (const name of ["n1", "n2"] as const) harm(cluster.dataDir(name));
        await cluster.start(...cluster.names);
        await works(cluster, "n1");
        await agree(cluster);
        await checkpoint(cluster, "etcd");
        for (const name of cluster.names) {
          assert.equal(await using(cluster, name, (client) => client.get("key7").string()), valueOf(7));
          assert.ok(!hasSetAside(cluster, name));
          await until(`${name} has one file of values`, () => {
            return fs.readdirSync(path.join(cluster.dataDir(name), "values")).length === 2;
          });
        }
      }
      assert.match(cluster.log("n1"), /\.ckpt is damaged; the votes and the log were read from its spare/);
    }),
);

for (const [loss, harm] of Object.entries({
  "their votes": loseVotes,
  "a state that the third lacks": flipCheckpoint,
})) {
  test(`if two members have lost ${loss}, they keep their data, and the advice of doctor restores the cluster`, () =>
    withCluster({ flags: ["--rejoin"] }, async (cluster) => {
      await fill(cluster);
      await cluster.kill("n3");
      await works(cluster, "n1");
      for (const name of ["n1", "n2"] as const) {
        // This call writes a checkpoint on one member. `quorate consensus defrag` would fail, because n3 is down.
        await cluster.caughtUp("n1", "n2");
        const url = `http://${cluster.etcd(name)}/v3/maintenance/defragment`;
        assert.ok((await fetch(url, { method: "POST", body: "{}" })).ok);
      }
      await cluster.killAll();
      for (const name of ["n1", "n2"] as const) harm(cluster.dataDir(name));
      for (const name of cluster.names) cluster.launch(name);
      await until("doctor names n3", async () => {
        const { stdout } = await command(cluster, "n3", "doctor");
        return /of n1, n2 are .*stop all members, and run quorate recover on n3/.test(stdout);
      });
      await cluster.killAll();
      assert.ok(!cluster.names.some((name) => hasSetAside(cluster, name)));
      const recover = (name: NodeName) =>
        quorate("recover", "--force", "--data-dir", cluster.dataDir(name), "--as", name);
      assert.match((await recover("n1")).stderr, /is damaged/);
      assert.equal((await recover("n3")).status, 0);
      cluster.launch("n3", { "--cluster": undefined, "--port-base": String(cluster.base("n3")) });
      await works(cluster, "n3");
      assert.equal(await using(cluster, "n3", (client) => client.get("key7").string()), valueOf(7));
    }));
}

test("a member that finds its votes damaged at a start sets its data aside and rejoins under its name", () =>
  withCluster({ flags: ["--rejoin"] }, async (cluster) => {
    await fill(cluster);
    await cluster.kill("n3");
    loseVotes(cluster.dataDir("n3"));
    // The node exits with status 75, after which service managers and Kubernetes restart it.
    assert.equal(await cluster.launch("n3").ended(), 75);
    await cluster.start("n3");
    await until("n3 votes again", async () => (await cluster.status("n3")).group.voters.includes("n3"));
    await works(cluster, "n3");
    await agree(cluster);
    assert.ok(hasSetAside(cluster, "n3"));
  }));

test("a value without a good copy fails only its own key, and backup and recover skip it with --omit-damaged", () =>
  withCluster({ flags: NO_SCRUB }, async (cluster) => {
    await fill(cluster);
    await damage(cluster, () => [7, 8]);
    await cluster.start(...cluster.names);
    await works(cluster, "n1");
    const lost = /the value of key "key7" at revision \d+ is damaged, and no member that is reachable has a good copy/;
    await using(cluster, "n1", async (client) => {
      await assert.rejects(client.put("key7").value("new").getPrevious(), lost);
      await assert.rejects(client.get("key7").string(), lost);
      assert.equal(await client.get("key6").string(), valueOf(6));
    });
    assert.match(
      (await command(cluster, "n1", "doctor")).stdout,
      /no member that n1 reaches has a good copy .* "key7"/,
    );

    const file = `${cluster.dataDir("n1")}.backup`;
    const refused = await command(cluster, "n1", "backup", file);
    assert.match(refused.stderr, /"key[78]" .* is damaged.* --omit-damaged/);
    assert.ok(refused.status !== 0 && !fs.existsSync(file));
    // A failed backup must not silence the alert on old backups.
    const metrics = await fetch(`http://${cluster.http("n1")}/metrics`);
    assert.match(await metrics.text(), /^quorate_backups_total 0$/m);
    const saved = await command(cluster, "n1", "backup", file, "--omit-damaged");
    assert.match(saved.stdout, /Omitted from etcd because of damage: the value of key "key8"/);
    const restored = await quorate("restore", file, "--force", "--data-dir", `${file}.restored`);
    assert.match(restored.stdout, /Omitted from etcd because of damage: the value of key "key7"/);

    await using(cluster, "n2", async (client) => {
      await client.put("key7").value(valueOf("new"));
      await client.delete().key("key8");
      assert.deepEqual([await client.get("key7").string(), await client.get("key8").string()], [valueOf("new"), null]);
    });
    await checkpoint(cluster, "etcd");

    await damage(cluster, (index) => (index === 0 ? [9] : []));
    const recover = ["recover", "--force", "--data-dir", cluster.dataDir("n1"), "--as", "n1"];
    assert.match((await quorate(...recover)).stderr, /is damaged: .* --values-from/);
    const recovered = await quorate(...recover, "--omit-damaged", "--values-from", cluster.dataDir("n2"));
    assert.deepEqual(recovered.stdout.match(/(?<=Omitted .*)key\d+/g)?.toSorted(), ["key7", "key8"]);
    cluster.launch("n1", { "--cluster": undefined });
    await works(cluster, "n1");
    assert.equal(await using(cluster, "n1", (client) => client.get("key9").string()), valueOf(9));
  }));

test("documents and znodes are repaired one by one, too, and a document without a good copy can be deleted", () =>
  withCluster({ services: "documents,zookeeper", flags: NO_SCRUB }, async (cluster) => {
    const zookeeper = (name: NodeName) => connectAny(`zookeeper://${cluster.host}:${cluster.base(name) + 3}`);
    for (const name of ["d0", "d1", "d2", "lost"]) {
      const words = ["documents", "import", name, "--text", "text", "--endpoints", cluster.http("n1")];
      assert.equal((await run(process.execPath, [cluster.program, ...words], valueOf(name))).status, 0);
      assert.equal((await command(cluster, "n1", "documents", "keep", name, "first")).status, 0);
    }
    {
      await using q = zookeeper("n1");
      for (const key of [0, 1, 2]) await q.put(`key${key}`, valueOf(key));
    }
    for (const group of ["documents", "zookeeper"]) {
      await until(`all members have applied ${group}`, async () => {
        const statuses = await Promise.all(cluster.names.map((name) => cluster.status(name)));
        return (
          new Set(statuses.map(({ groups }) => groups.find(({ name }) => name === group)?.appliedIndex)).size === 1
        );
      });
      await checkpoint(cluster, group);
    }
    await damage(cluster, (index) => [index, `d${index}`, "lost"]);
    await cluster.start(...cluster.names);
    for (const [index, name] of cluster.names.entries()) {
      await using q = zookeeper(name);
      assert.equal(await q.get(`key${index}`), valueOf(index));
      const { stdout, stderr } = await command(cluster, name, "documents", "export", `d${index}`, "--text", "text");
      assert.ok(stdout.startsWith(valueOf(`d${index}`)), stderr);
      for (const group of ["documents", "zookeeper"]) {
        assert.deepEqual(
          [await events(cluster, name, "valueRepaired", group), await events(cluster, name, "restored", group)],
          [1, 0],
        );
      }
    }
    const exported = () => command(cluster, "n1", "documents", "export", "lost", "--text", "text");
    assert.match((await exported()).stderr, /document "lost" is damaged/);
    assert.equal((await command(cluster, "n1", "documents", "delete", "lost")).status, 0);
    assert.doesNotMatch((await exported()).stderr, /damaged/);
  }));
