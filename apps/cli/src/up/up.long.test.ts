import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { temporaryDirectory } from "@quorate/testkit/cleanup";
import { IS_WINDOWS, NEEDS_SIGNALS } from "@quorate/testkit/platform";
import { until } from "@quorate/testkit/wait";

import { alive, ask, run, Running } from "../harness.fixture.ts";

interface ReadyNode {
  readonly name: string;
  readonly pid: number;
  readonly http: string;
  readonly etcd: string;
}

interface Up {
  readonly up: Running;
  readonly nodes: readonly ReadyNode[];
  /** Flags that point a command at this cluster's HTTP ports. `etcd` does the same for its etcd ports. */
  readonly http: readonly string[];
  readonly etcd: readonly string[];
}

async function startUp(t: TestContext, dataDir: string, ...flags: string[]): Promise<Up> {
  const up = new Running(t, ["up", "--json", "--data-dir", dataDir, "--port-base", "0", ...flags]);
  const nodes = (await up.event("ready"))["nodes"] as readonly ReadyNode[];
  const list = (port: "http" | "etcd"): readonly string[] => {
    return ["--endpoints", nodes.map((node) => node[port]).join(",")];
  };
  return { up, nodes, http: list("http"), etcd: list("etcd") };
}

async function isHealthy({ http }: Pick<ReadyNode, "http">): Promise<boolean> {
  return fetch(`http://${http}/health`).then(
    ({ status }) => status === 200,
    () => false,
  );
}

test("documents need no token on this machine, unless other sites or a proxy may reach them", async (t) => {
  const flags = ["--nodes", "1", "--services", "documents"];
  const { nodes } = await startUp(t, temporaryDirectory(t), ...flags);
  const statusFor = async (origin: string) =>
    (await fetch(`http://${nodes[0]!.http}/documents/notes?as=editable`, { headers: { origin } })).status;
  assert.deepEqual([await statusFor("http://localhost:8000"), await statusFor("https://other.example")], [200, 403]);
  for (const wider of [
    ["--documents-origins", "*"],
    ["--host-names", "tunnel.example"],
  ]) {
    const { status, stderr } = await run([
      "up",
      "--data-dir",
      temporaryDirectory(t),
      "--port-base",
      "0",
      ...flags,
      ...wider,
    ]);
    assert.notEqual(status, 0);
    assert.match(stderr, /--documents-anonymous/);
  }
});

test("a cluster of three", async (t) => {
  const dataDir = temporaryDirectory(t);
  const { up, nodes, http, etcd } = await startUp(t, dataDir);

  await t.test("is ready when all nodes serve", async () => {
    assert.deepEqual(
      nodes.map(({ name }) => name),
      ["n1", "n2", "n3"],
    );
    for (const node of nodes) await until(() => isHealthy(node));
    const status = await ask("status", ...http);
    assert.equal(status.status, 0);
    assert.match(status.stdout, /etcd works: n\d leads in term \d+, 3 of 3 voters available, 1 more may fail/);
  });

  await t.test("starts without a warning in the logs", async () => {
    for (const { name } of nodes) {
      const read = (): string => fs.readFileSync(path.join(dataDir, `${name}.log`), "utf8");
      // The nodes are healthy by now, so they have logged all of their start.
      assert.match(read(), /^\{"level":30,/m);
      const warnings = read().match(/^\{"level":[456]0,.*$/gm) ?? [];
      // Ignore the warnings that a busy machine causes.
      const others = warnings.filter((line) => !/become slow|fast again|was blocked/.test(line));
      assert.deepEqual(others, []);
    }
  });

  await t.test("members announce the ports that the system has chosen", async () => {
    const members = await run(["members", "--endpoints", nodes[1]!.http, "--json"]);
    const listed = JSON.parse(members.stdout) as { members: { name: string; addresses: Record<string, string> }[] };
    assert.deepEqual(
      listed.members.map(({ name, addresses }) => [name, addresses["http"], addresses["etcd"]]),
      nodes.map((node) => [node.name, node.http, node.etcd]),
    );
  });

  await t.test("keys can be written, read, watched and deleted through any node", async (t) => {
    const watcher = new Running(t, ["kv", "watch", "jobs/", "--prefix", "--rev", "1", ...etcd]);
    assert.equal((await ask("kv", "put", "jobs/1", "first", ...etcd)).stdout, "OK, revision 2\n");
    const oneDown = ["--endpoints", `127.0.0.1:1,${nodes[2]!.etcd}`];
    const piped = await run(["kv", "put", "jobs/2", "-", ...oneDown], { input: "from a pipe" });
    assert.equal(piped.status, 0);
    assert.equal((await ask("kv", "get", "jobs/1", ...etcd)).stdout, "first\n");
    const both = await ask("kv", "get", "jobs/", "--prefix", ...etcd);
    assert.equal(both.stdout, "jobs/1\tfirst\njobs/2\tfrom a pipe\n");
    const keys = await ask("kv", "get", "", "--prefix", "--keys-only", "--limit", "1", ...etcd);
    assert.equal(keys.stdout, "jobs/1\n");
    const deleted = await ask("kv", "del", "jobs/", "--prefix", ...etcd);
    assert.equal(deleted.stdout, "2 keys deleted\n");
    assert.equal((await ask("kv", "get", "jobs/1", "--rev", "2", ...etcd)).stdout, "first\n");
    const missing = await ask("kv", "get", "jobs/1", ...etcd);
    assert.deepEqual(missing, { status: 0, stdout: "", stderr: "" });
    const json = await ask("kv", "get", "jobs/1", "--json", ...etcd);
    assert.deepEqual(JSON.parse(json.stdout), { revision: 4, count: 0, more: false, kvs: [] });
    await watcher.line((line) => line === "delete\tjobs/2");
    assert.deepEqual(watcher.lines, [
      "put\tjobs/1\tfirst",
      "put\tjobs/2\tfrom a pipe",
      "delete\tjobs/1",
      "delete\tjobs/2",
    ]);
    // Windows can only kill the watcher, which then has no exit status.
    assert.equal(await watcher.interrupt(), IS_WINDOWS ? null : 0);
    const lease = await ask("kv", "put", "x", "y", "--lease", "beef", ...etcd);
    assert.equal(lease.status, 1);
    assert.match(lease.stderr, /^quorate: 127\.0\.0\.1:\d+: etcdserver: requested lease not found\n$/);
  });

  await t.test("a second cluster in the same directory fails, with the reason", async () => {
    const second = await run(["up", "--data-dir", dataDir, "--port-base", "0"]);
    assert.equal(second.status, 1);
    assert.match(second.stderr, /^quorate: n\d: \S+ is in use by process \d+[^\n]+\n$/);
  });

  await t.test("a node that is killed is restarted and serves again", async () => {
    process.kill(nodes[0]!.pid, "SIGKILL");
    const exited = await up.event("exited");
    assert.deepEqual([exited["name"], exited["signal"]], ["n1", IS_WINDOWS ? null : "SIGKILL"]);
    const restarted = await up.event("restarted");
    assert.equal(restarted["name"], "n1");
    assert.notEqual(restarted["pid"], nodes[0]!.pid);
    // The restarted node has new ports, which must reach the other nodes.
    await until(async () => (await ask("status", ...http)).stdout.includes("3 of 3 voters"));
  });

  const isRemovalOfN3 = ({ name, reason }: Readonly<Record<string, unknown>>): boolean =>
    name === "n3" && String(reason).startsWith("n3 was removed from the cluster; ");

  await t.test("a node that was removed is not restarted", async () => {
    await until(async () => (await ask("members", "remove", "n3", ...http)).status === 0);
    assert.equal((await up.event("exited", isRemovalOfN3))["restartInMs"], undefined);
    const members = await ask("members", ...http);
    assert.equal(members.status, 0);
    assert.ok(!members.stdout.includes("n3"), members.stdout);
  });

  await t.test("SIGINT stops every node, also if npm repeats it", NEEDS_SIGNALS, async () => {
    up.child.kill("SIGINT");
    await new Promise(setImmediate);
    up.child.kill("SIGINT");
    assert.equal(await up.exited, 0);
    assert.ok(nodes.every(({ pid }) => !alive(pid)));
    await up.event("stopped");
  });

  await t.test("the other members restart without the removed one", NEEDS_SIGNALS, async (t) => {
    const again = new Running(t, ["up", "--json", "--data-dir", dataDir, "--port-base", "0"]);
    const present = (await again.event("ready"))["nodes"] as readonly ReadyNode[];
    assert.deepEqual(
      present.map(({ name }) => name),
      ["n1", "n2"],
    );
    // On a busy machine, a change of leader may follow at once.
    const others = again.lines.filter((line) => !line.includes('"event":"leader"'));
    assert.equal(others.length, 1, "the removed node is not started");
  });
});

test("a cluster with --no-restart", async (t) => {
  const { up, nodes, http } = await startUp(t, temporaryDirectory(t), "--no-restart");

  await t.test("does not restart a node, and elects another leader", async () => {
    const status = await ask("status", "--json", ...http);
    const { groups } = JSON.parse(status.stdout) as { groups: { leader: string; term: number }[] };
    const { leader, term } = groups[0]!;
    process.kill(nodes.find(({ name }) => name === leader)!.pid, "SIGKILL");
    assert.equal((await up.event("exited"))["restartInMs"], undefined);
    const next = await up.event("leader", (event) => Number(event["term"]) > term);
    assert.notEqual(next["leader"], leader);
    const after = await ask("status", ...http);
    assert.match(after.stdout, new RegExp(`${leader} at \\S+: connection refused`));
  });

  await t.test("stops its nodes when the parent process is killed", async () => {
    up.child.kill("SIGKILL");
    await up.exited;
    await until(async () => nodes.every(({ pid }) => !alive(pid)));
  });
});

test("an Ethereum chain for development has one node, and no leader to wait for", async (t) => {
  const flags = ["--services", "ethereum", "--chain", "dev"];
  const { nodes } = await startUp(t, temporaryDirectory(t), ...flags);
  assert.equal(nodes.length, 1);
  const { ethereum, http } = nodes[0] as ReadyNode & { readonly ethereum: string };
  const body = '{"id":1,"method":"eth_chainId"}';
  const response = await fetch(`http://${ethereum}`, { method: "POST", body });
  assert.deepEqual(await response.json(), { jsonrpc: "2.0", id: 1, result: "0x7a69" });
  const shown = await ask("chain", "blocks", "--endpoints", http, "--json");
  assert.equal(shown.status, 0, shown.stderr);
  const { blocks } = JSON.parse(shown.stdout) as { readonly blocks: readonly object[] };
  assert.equal(blocks.length, 1);
  const account = "0xf39Fd6e51aad88F6F4ce6aB8827279cffFb92266";
  const proof = await ask("chain", "proof", account, "--endpoints", http);
  assert.match(proof.stdout, /^10000 ETH, 0 transactions\nproved by \d+ nodes/);
});

test("a chain's validators are independent, and continue their chain at the next start", async (t) => {
  const dataDir = temporaryDirectory(t);
  const blocks: string[] = [];
  for (let start = 0; start < 2; start++) {
    const { up, nodes } = await startUp(t, dataDir, "--services", "ethereum");
    assert.equal(nodes.length, 3);
    for (const { http } of nodes) {
      const report = (await (await fetch(`http://${http}/status`)).json()) as { groups: unknown; independence: string };
      assert.deepEqual([report.groups, typeof report.independence], [[], "string"]);
    }
    const blockAt = (height: number) => ask("chain", "block", String(height), "--json", "--endpoints", nodes[2]!.http);
    await until(async () => (await blockAt(5 + 10 * start)).status === 0);
    blocks.push((await blockAt(2)).stdout);
    up.child.kill("SIGTERM");
    await up.exited;
  }
  assert.equal(blocks[0], blocks[1]);
  const other = await ask("up", "--services", "ethereum", "--nodes", "4", "--data-dir", dataDir, "--port-base", "0");
  assert.match(other.stderr, /has a chain of 3 nodes: use --nodes 3/);
});
