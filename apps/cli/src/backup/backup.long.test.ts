import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { connect } from "@quorate/client";
import { temporaryDirectory } from "@quorate/testkit/cleanup";
import { until } from "@quorate/testkit/wait";

import { addressIn, ask, run, Running } from "../harness.fixture.ts";

interface ReadyNode {
  readonly name: string;
  readonly pid: number;
  readonly http: string;
  readonly etcd: string;
}

const SERVICES = ["--services", "etcd,zookeeper,chubby"];

async function startUp(
  t: TestContext,
  dataDir: string,
): Promise<{ readonly up: Running; readonly nodes: readonly ReadyNode[] }> {
  const flags = ["--data-dir", dataDir, "--port-base", "0", ...SERVICES];
  const up = new Running(t, ["up", "--json", ...flags]);
  return { up, nodes: (await up.event("ready"))["nodes"] as readonly ReadyNode[] };
}

/** etcd's hash of all keys with their history. */
async function hashOf({ etcd }: Pick<ReadyNode, "etcd">, revision: number): Promise<string> {
  const url = `http://${etcd}/v3/maintenance/hashkv`;
  const response = await fetch(url, { method: "POST", body: JSON.stringify({ revision }) });
  const { hash } = (await response.json()) as { readonly hash?: number };
  assert.ok(hash !== undefined);
  return String(hash);
}

test("a backup of a cluster in use becomes a new cluster with the same data, and with --reuse-tokens the same history", async (t) => {
  const directory = temporaryDirectory(t);
  const file = path.join(directory, "backup");
  const { up, nodes } = await startUp(t, path.join(directory, "old"));
  const [first, second] = nodes as [ReadyNode, ReadyNode];
  const etcd = ["--endpoints", first.etcd];
  await until(async () => (await ask("kv", "put", "before", "yes", ...etcd)).status === 0);

  const saved = await ask("backup", file, "--endpoints", second.http, "--json");
  assert.equal(saved.status, 0, saved.stderr);
  assert.equal(fs.statSync(file).mode & 0o777, 0o600);
  const { groups } = JSON.parse(saved.stdout) as { readonly groups: readonly { name: string }[] };
  assert.deepEqual(groups.map(({ name }) => name).toSorted(), ["chubby", "etcd", "zookeeper"]);
  await ask("kv", "put", "after", "yes", ...etcd);

  const fresh = path.join(directory, "new");
  const cluster = nodes.map(({ name }) => `${name}=127.0.0.1:0`).join(",");
  for (const { name } of nodes) {
    const place = ["--data-dir", path.join(fresh, name), "--name", name, "--cluster", cluster];
    const restored = await ask("restore", file, ...place, "--force", "--reuse-tokens");
    assert.equal(restored.status, 0, restored.stderr);
    assert.match(restored.stdout, /^Stop all members of the old cluster/m);
    const again = await ask("restore", file, ...place);
    assert.match(again.stderr, /^quorate: \S+ contains "\S+": restore into an empty or a new/);
  }
  // The old and the restored cluster now run side by side. Their nodes have the same names, but must not mix.
  const restored = await startUp(t, fresh);
  const there = ["--endpoints", restored.nodes[2]!.etcd];
  assert.deepEqual(await ask("kv", "get", "before", ...there), { status: 0, stdout: "yes\n", stderr: "" });
  assert.equal((await ask("kv", "get", "after", ...there)).stdout, "");
  assert.equal(await hashOf(restored.nodes[0]!, 2), await hashOf(first, 2));
  assert.equal((await ask("kv", "put", "more", "yes", ...there)).status, 0);
  up.child.kill("SIGINT");
  await up.exited;
});

test("a backup and a recovery keep the writes of each replicated service, also those on disk", async (t) => {
  const directory = temporaryDirectory(t);
  const serve = async (name: string, ...flags: readonly string[]) => {
    const place = ["--name", "n1", "--data-dir", path.join(directory, name), "--port-base", "0"];
    const node = new Running(t, ["serve", ...place, "--documents-anonymous", "--chain", "dev", ...flags]);
    const line = await node.line((each) => each.startsWith("n1 serves"));
    const http = addressIn(line, "http");
    await until(async () => (await fetch(`http://${http}/health`)).ok);
    const stores = [addressIn(line, "etcd"), `zookeeper://${addressIn(line, "zookeeper")}`];
    return { node, http, stores, at: ["--endpoints", http] };
  };
  const valueOf = (index: number): string => `in store ${index}`.repeat(100);
  const old = await serve("old", "--services", "all");
  for (const [index, address] of old.stores.entries()) {
    await using q = connect(address);
    await q.put("saved", valueOf(index));
  }
  await ask("file", "set", "/saved", valueOf(3), ...old.at);
  const notes = ["notes", "--text", "text"];
  await run(["documents", "import", ...notes, ...old.at], { input: "saved" });
  await ask("documents", "keep", "notes", "first", ...old.at);

  const file = path.join(directory, "backup");
  const saved = await ask("backup", file, ...old.at, "--json");
  const { groups } = JSON.parse(saved.stdout) as { readonly groups: readonly { name: string }[] };
  assert.equal(
    groups
      .map(({ name }) => name)
      .toSorted()
      .join(" "),
    "chubby documents etcd zookeeper",
  );
  await ask("restore", file, "--data-dir", path.join(directory, "new"), "--name", "n1", "--force");

  const check = async (): Promise<Running> => {
    const restored = await serve("new");
    for (const [index, address] of restored.stores.entries()) {
      await using q = connect(address);
      assert.equal(await q.get("saved"), valueOf(index));
    }
    assert.equal((await ask("file", "get", "/saved", ...restored.at)).stdout, valueOf(3));
    assert.match((await ask("documents", "export", ...notes, ...restored.at)).stdout, /^saved/);
    await until("the values are in files", async () => {
      const metrics = await (await fetch(`http://${restored.http}/metrics`)).text();
      return ["documents", "etcd", "zookeeper"].every((group) => {
        return new RegExp(`^quorate_values_disk_bytes{group="${group}"} [1-9]`, "m").test(metrics);
      });
    });
    return restored.node;
  };
  const node = await check();
  node.child.kill("SIGKILL");
  await node.exited;
  const recovered = await ask("recover", "--data-dir", path.join(directory, "new"), "--as", "n1");
  assert.equal(recovered.status, 0, recovered.stderr);
  await check();
});

test("a damaged or incomplete backup is rejected before anything is written", async (t) => {
  const directory = temporaryDirectory(t);
  const place = ["--data-dir", path.join(directory, "n1"), "--port-base", "0"];
  const node = new Running(t, ["serve", "--name", "n1", ...place]);
  const http = addressIn(await node.line((each) => each.startsWith("n1 serves")), "http");
  const file = path.join(directory, "backup");
  await until(async () => (await ask("backup", file, "--endpoints", http)).status === 0);
  const good = fs.readFileSync(file);
  const changed = Buffer.from(good);
  changed[good.length >> 1]! ^= 1;
  const bad = { damaged: changed, incomplete: good.subarray(0, -30), "not a backup": good.subarray(1) };
  for (const [reason, content] of Object.entries(bad)) {
    fs.writeFileSync(file, content);
    const dataDir = path.join(directory, "fresh");
    const { status, stderr } = await ask("restore", file, "--data-dir", dataDir);
    assert.equal(status, 1);
    assert.match(stderr, new RegExp(`^quorate: \\S+ is ${reason}.*; nothing was restored\n$`));
    assert.ok(!fs.existsSync(dataDir));
  }
});

test("no node starts after a restore was killed while it read the file", async (t) => {
  const directory = temporaryDirectory(t);
  const [file, dataDir] = [path.join(directory, "backup"), path.join(directory, "n1")];
  // Opening a named pipe that has no writer blocks forever, so the restore hangs until we kill it.
  execFileSync("mkfifo", [file]);
  const restoring = new Running(t, ["restore", file, "--data-dir", dataDir]);
  await until(async () => fs.existsSync(path.join(dataDir, "recovering")));
  restoring.child.kill("SIGKILL");
  await restoring.exited;
  const place = ["--data-dir", dataDir, "--port-base", "0"];
  const { status, stderr } = await run(["serve", "--name", "n1", ...place]);
  assert.notEqual(status, 0);
  assert.match(stderr, /restore has not finished in \S+: empty the directory/);
});

const isRoot = process.getuid?.() === 0;

test("commands that root runs leave a node's files owned by the node's user", { skip: !isRoot }, async (t) => {
  const dataDir = path.join(temporaryDirectory(t), "n1");
  const place = ["--data-dir", dataDir, "--port-base", "0", "--services", "etcd"];
  const node = new Running(t, ["serve", "--name", "n1", ...place]);
  await node.line((each) => each.startsWith("n1 serves"));
  node.child.kill("SIGTERM");
  await node.exited;
  const files = () => fs.readdirSync(dataDir, { recursive: true, encoding: "utf8" });
  for (const name of [".", ...files()]) fs.chownSync(path.join(dataDir, name), 1, 1);
  const refused = ["--cacert", path.join(dataDir, "missing.pem")];
  for (const more of [refused, ["--dry-run"], []]) {
    const { status, stderr } = await ask("recover", "--data-dir", dataDir, "--as", "n1", ...more);
    assert.equal(status === 0, more !== refused, stderr);
    for (const name of files()) assert.equal(fs.statSync(path.join(dataDir, name)).uid, 1, name);
  }
});

test("a restore by root reports that root owns the data", { skip: !isRoot }, async (t) => {
  const directory = temporaryDirectory(t);
  const { nodes } = await startUp(t, directory);
  const file = path.join(directory, "backup");
  await until(async () => (await ask("backup", file, "--endpoints", nodes[0]!.http)).status === 0);
  const dataDir = path.join(directory, "restored");
  const { stdout } = await ask("restore", file, "--data-dir", dataDir, "--force");
  assert.ok(stdout.endsWith(`chown -R quorate: ${dataDir}\n`), stdout);
});

test("the last member of a cluster founds a new one, and others join it", async (t) => {
  const directory = temporaryDirectory(t);
  const { up, nodes } = await startUp(t, directory);
  const etcd = ["--endpoints", nodes[0]!.etcd];
  await until(async () => (await ask("kv", "put", "kept", "yes", ...etcd)).status === 0);
  const dataDir = path.join(directory, "n3");
  await until(async () => {
    const found = await ask("kv", "get", "kept", "--endpoints", nodes[2]!.etcd);
    return found.stdout === "yes\n";
  });
  const inUse = await ask("recover", "--data-dir", dataDir, "--as", "n3");
  assert.match(inUse.stderr, /^quorate: \S+ is in use by process \d+/);
  up.child.kill("SIGINT");
  await up.exited;
  for (const lost of ["n1", "n2"]) fs.rmSync(path.join(directory, lost), { recursive: true });

  const dry = await ask("recover", "--data-dir", dataDir, "--as", "n3", "--dry-run");
  assert.match(dry.stdout, /^The disk of n3 contains/);
  const recovered = await run(["recover", "--data-dir", dataDir, "--as", "n3"]);
  assert.equal(recovered.status, 0, recovered.stderr);
  assert.match(recovered.stdout, /^The disk of n3 contains\n {2}etcd up to entry \d+ of 20/);
  assert.match(recovered.stdout, /every later write, .* that only n1 and n2 stored/);
  // Start the node with its previous settings, which still list the members of the old cluster.
  const flags = ["--name", "n3", "--data-dir", dataDir, "--port-base", "0", ...SERVICES];
  const cluster = ["--cluster", "n1=127.0.0.1:0,n2=127.0.0.1:0,n3=127.0.0.1:0"];
  const alone = new Running(t, ["serve", ...flags, ...cluster]);
  const line = await alone.line((each) => each.startsWith("n3 serves"));
  const there = ["--endpoints", addressIn(line, "etcd")];
  await until(async () => (await ask("kv", "get", "kept", ...there)).stdout === "yes\n");
  assert.equal((await ask("kv", "put", "more", "yes", ...there)).status, 0);

  // A member with a lost disk comes back under its old name.
  const http = addressIn(line, "http");
  const place = ["--name", "n1", "--data-dir", path.join(directory, "n1"), "--port-base", "0"];
  const joining = new Running(t, ["serve", ...place, "--join", `http://${http}`, "--peer-port", "0"]);
  const waiting = await joining.line((each) => each.startsWith("n1 is waiting for an operator to add it"));
  assert.match(waiting, /quorate members add n1/);
});
