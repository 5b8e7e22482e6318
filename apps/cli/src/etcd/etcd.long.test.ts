import assert from "node:assert/strict";
import { randomInt } from "node:crypto";
import fs from "node:fs";
import path from "node:path";
import { test, type TestContext } from "node:test";
import { isDeepStrictEqual } from "node:util";

import { type EtcdOptions, presetsIn, readEtcdOptions, translate, type Translation } from "@quorate/etcd/compat";
import { hasNodeData, saveCluster } from "@quorate/server";
import { DataDirectory } from "@quorate/storage";
import { temporaryDirectory } from "@quorate/testkit/cleanup";
import { IS_WINDOWS } from "@quorate/testkit/platform";
import { until } from "@quorate/testkit/wait";

import { ask, run, Running } from "../harness.fixture.ts";
import { membershipOf } from "./membership.ts";

async function read(args: readonly string[], environment = {}): Promise<EtcdOptions> {
  return (await readEtcdOptions(args, environment))!;
}

async function translated(...args: readonly string[]): Promise<Translation> {
  const options = await read(args);
  const translation = translate(options, hasNodeData);
  const { flags } = await membershipOf(translation, options);
  return { ...translation, flags: { ...translation.flags, ...flags } };
}

function configFile(t: TestContext, text: string): string {
  const file = path.join(temporaryDirectory(t), "etcd.yml");
  fs.writeFileSync(file, text);
  return `--config-file=${file}`;
}

test("etcd's flags are translated to the equivalent settings", async () => {
  const text = `-name infra0 --data-dir=/nowhere/x --snapshot-count 5 --heartbeat-interval=50
    --listen-peer-urls http://10.0.1.10:2380 --listen-client-urls=http://10.0.1.10:2379,http://localhost:2379
    --initial-cluster=infra0=http://10.0.1.10:2380,infra1=http://10.0.1.11:2380
    --initial-cluster-token t --max-txn-ops=1000 --auto-compaction-retention=1
    --listen-metrics-urls=http://10.0.1.10:2381 --cors=* --experimental-watch-progress-notify-interval=5s`;
  const { flags } = await translated(...text.split(/\s+/));
  assert.deepEqual(flags, {
    name: "infra0",
    dataDir: path.normalize("/nowhere/x/member"),
    etcdAdvertiseUrls: "http://10.0.1.10:2379,http://127.0.0.1:2379",
    heartbeatMs: "50",
    electionMs: "1000",
    maxTxnOps: "1000",
    etcdMetricsUrls: "http://10.0.1.10:2381",
    watchProgressMs: "5000",
    autoCompactionRetention: "3600s",
    cluster: "infra0=10.0.1.10:2380,infra1=10.0.1.11:2380",
    clusterToken: "t",
  });
});

test("a member keeps all history unless it is told otherwise, as in etcd", () => {
  assert.equal(presetsIn({})["autoCompactionRetention"], "0");
});

test("flags override variables, and a configuration file replaces both", async (t) => {
  const environment = { ETCD_NAME: "a", ETCD_DATA_DIR: "d" };
  const options = await read(["--name", "b"], environment);
  assert.deepEqual([options.get("name"), options.get("data-dir")], ["b", "d"]);
  const text = `name: c
# cors: x
cors: '*' # all
wal-dir:
log-outputs:
  - stderr
  - a
cipher-suites: [
  A,
  B
]
experimental-watch-progress-notify-interval: 5000000000
client-transport-security:
  cert-file: c.pem
  client-cert-auth: yes
peer-transport-security: {key-file: p.pem}
`;
  const inFile = await read(["--name", "b", configFile(t, text)], environment);
  assert.deepEqual(Object.fromEntries(inFile.values), {
    name: "c",
    cors: "*",
    "log-outputs": "stderr,a",
    "cipher-suites": "A,B",
    "watch-progress-notify-interval": "5000000000ns",
    "cert-file": "c.pem",
    "client-cert-auth": "true",
    "peer-key-file": "p.pem",
  });
});

test("a file that is not a mapping in YAML is rejected, without a quotation of it", async (t) => {
  await assert.rejects(translated(configFile(t, "- name")), /must contain settings as NAME: VALUE/);
  await assert.rejects(translated(configFile(t, 'name: "a')), /at line 1, column \d+$/);
});

test("a boolean flag accepts Go's spellings, and never takes the next argument", async () => {
  const args = ["--experimental-compact-hash-check-enabled", "--data-dir=d", "--debug=1"];
  const options = await read(args, { ETCD_FORCE_NEW_CLUSTER: "False" });
  assert.deepEqual(Object.fromEntries(options.values), {
    "force-new-cluster": "false",
    "compact-hash-check-enabled": "true",
    "data-dir": "d",
    debug: "true",
  });
  await assert.rejects(translated("--client-cert-auth=yes"), /invalid boolean value "yes"/);
});

test("the compaction retention is a Go duration, a number of hours, or a number of revisions", async () => {
  for (const [mode, given, expected] of [
    ["periodic", "1h30m0s", "5400s"],
    ["periodic", "2", "7200s"],
    ["periodic", "0", "0s"],
    ["revision", "1000", "1000"],
    ["revision", "1h", undefined],
  ]) {
    const args = [`--auto-compaction-mode=${mode}`, `--auto-compaction-retention=${given}`];
    assert.equal((await translated(...args)).flags["autoCompactionRetention"], expected);
  }
});

test("a flag that cannot be honoured is refused, and the error names the alternative", async (t) => {
  await assert.rejects(translated("--nmae", "x"), /^ServerError: flag provided but not defined: -nmae$/);
  for (const setting of ["--enable-v2", "--proxy=on", configFile(t, "discovery-config:\n  endpoints: [x]")]) {
    await assert.rejects(translated(setting), /is not supported/);
  }
  const dataDir = temporaryDirectory(t);
  fs.mkdirSync(path.join(dataDir, "member", "snap"), { recursive: true });
  await assert.rejects(
    translated("--data-dir", dataDir),
    /has data of etcd: .* snapshot save .* --name default --cluster default=localhost:2380$/,
  );
});

test("the data is below `member`, unless --data-dir itself has some", async (t) => {
  const directoryWith = async (...names: readonly string[]): Promise<string> => {
    const dataDir = temporaryDirectory(t);
    for (const name of names) fs.mkdirSync(path.join(dataDir, name), { recursive: true });
    return path.relative(dataDir, translate(await read(["--data-dir", dataDir]), hasNodeData).dataDir);
  };
  assert.equal(await directoryWith(), "member");
  assert.equal(await directoryWith("member/FORMAT", "file-of-a-script"), "member");
  for (const name of ["FORMAT", "identity.json", "recovering", "recovered"]) {
    assert.equal(await directoryWith(name, "member"), "");
  }
  await assert.rejects(directoryWith("FORMAT", "member/FORMAT"), /both .* contain a member's data/);
  await assert.rejects(directoryWith("FORMAT", "member/snap"), /both .* contain a member's data/);
  await assert.rejects(directoryWith("member/FORMAT", "member/snap"), /snap is from etcd/);
});

test("a founder whose first start has failed still founds the cluster with --initial-cluster-state existing", async (t) => {
  const dataDir = temporaryDirectory(t);
  const cluster = "--initial-cluster=a=http://h1:2380,b=http://h2:2380";
  const start = async (nodeId: string) => {
    const place = path.join(dataDir, nodeId);
    const clusterToken = "etcd-cluster";
    await (await DataDirectory.open({ path: path.join(place, "member"), clusterToken, nodeId })).close();
    return translated("--name=a", "--data-dir", place, cluster, "--initial-cluster-state=existing");
  };
  assert.equal((await start("a")).flags["cluster"], "a=h1:2380,b=h2:2380");
  assert.equal((await start("a+2")).flags["join"], "http://h2:2380");
});

test("the help lists the flags of etcd", async () => {
  for (const argv of [
    ["etcd", "--help"],
    ["etcd", "--name", "a", "-h"],
    ["help", "etcd"],
  ]) {
    const { status, stdout } = await ask(...argv);
    assert.equal(status, 0);
    assert.match(stdout, /^Usage: quorate etcd .* --initial-cluster\s.*Examples:/s);
  }
});

test("a member with data ignores --initial-cluster as in etcd, unless the data has no address", async (t) => {
  const dataDir = temporaryDirectory(t);
  fs.writeFileSync(path.join(dataDir, "FORMAT"), "");
  const founder = { name: "a", host: "h1", port: 2380 };
  const members = [founder, { name: "b", host: "h2", port: 2380 }];
  const rest = { clusterToken: "t", services: ["etcd"], consensus: new Map() };
  saveCluster(dataDir, { founders: ["a"], members, ...rest });
  const start = (name: string) => {
    const cluster = `--initial-cluster=${name}=http://h2:2380`;
    return translated("--name", name, "--data-dir", dataDir, cluster);
  };
  assert.equal((await start("b")).flags["cluster"], undefined);
  assert.equal((await start("a")).flags["cluster"], undefined);
  const restored = [{ ...founder, port: 0 }];
  saveCluster(dataDir, { founders: ["a"], members: restored, ...rest });
  assert.equal((await start("a")).flags["cluster"], "a=h2:2380");
});

test("a member of an existing cluster never founds an empty one", async (t) => {
  await assert.rejects(
    translated("--data-dir", temporaryDirectory(t), "--initial-cluster-state=existing"),
    /has no data, and --initial-cluster lists no other member/,
  );
});

test("the port for metrics answers health checks, and gives no access to keys", async (t) => {
  const any = "http://127.0.0.1:0";
  const urls = ["client", "peer", "metrics"].map((port) => `--listen-${port}-urls=${any}`);
  const place = [`--data-dir=${temporaryDirectory(t)}`, `--initial-cluster=default=${any}`];
  const member = new Running(t, ["etcd", ...place, ...urls]);
  const line = await member.logs("default serves");
  const [, clients, metrics] = /etcd (\S+:\d+), etcd-metrics (\S+:\d+)/.exec(line) ?? [];
  for (const page of ["readyz", "livez", "health"]) {
    await until(async () => (await fetch(`http://${metrics}/${page}`)).ok);
  }
  assert.match(await (await fetch(`http://${metrics}/metrics`)).text(), /etcd_server_has_leader/);
  const range = { method: "POST", body: JSON.stringify({ key: "YQ==" }) };
  assert.equal((await fetch(`http://${clients}/v3/kv/range`, range)).status, 200);
  assert.equal((await fetch(`http://${metrics}/v3/kv/range`, range)).status, 404);
});

test("each member lists the URLs for clients that the others advertise", async (t) => {
  // Use a random loopback address, so that fixed ports do not collide with other tests.
  const host = `127.${randomInt(1, 255)}.${randomInt(256)}.${randomInt(1, 255)}`;
  const cluster = `--initial-cluster=a=http://${host}:2380,b=http://${host}:2480`;
  const start = (name: string, port: number, advertised: string): Running => {
    const urls = [`--listen-client-urls=http://${host}:${port}`, `--listen-peer-urls=http://${host}:${port + 1}`];
    const own = [`--name=${name}`, `--data-dir=${temporaryDirectory(t)}`, `--advertise-client-urls=${advertised}`];
    return new Running(t, ["etcd", cluster, ...urls, ...own]);
  };
  const members = [
    start("a", 2379, "http://0.0.0.0:2379"),
    start("b", 2479, "http://b.example:80,http://10.0.0.2:2379"),
  ];
  await Promise.all(members.map((member) => member.logs(" serves ")));
  const expected = { a: [`http://${host}:2379`], b: ["http://b.example:80", "http://10.0.0.2:2379"] };
  for (const port of [2379, 2479]) {
    await until(async () => {
      const response = await fetch(`http://${host}:${port}/v3/cluster/member/list`, { method: "POST", body: "{}" });
      const list = (await response.json()) as { members: { name: string; clientURLs: string[] }[] };
      return isDeepStrictEqual(Object.fromEntries(list.members.map((each) => [each.name, each.clientURLs])), expected);
    });
  }
});

test("a member runs in the foreground until it is stopped", async (t) => {
  const dataDir = path.join(temporaryDirectory(t), "default.etcd");
  const any = "http://127.0.0.1:0";
  const urls = ["--listen-client-urls", any, "--listen-peer-urls", any];
  const cluster = ["--initial-cluster", `default=${any}`];
  const unit = { NOTIFY_SOCKET: path.join(dataDir, "missing") };
  const member = new Running(t, ["etcd", "--data-dir", dataDir, ...urls, ...cluster], unit);
  const line = await member.logs("default serves");
  const [, address] = /etcd (\S+:\d+)/.exec(line) ?? [];
  await until(async () => (await fetch(`http://${address}/health`)).ok);
  await until(async () => member.stderr.includes("ready to serve client requests"));
  await until(async () => /NotifyAccess=all[^]*systemd was not notified/.test(member.stderr));
  assert.match((await ask("status", "--data-dir", dataDir)).stdout, /etcd works/);
  // Windows can only kill the member, which then has no exit status.
  assert.equal(await member.terminate(), IS_WINDOWS ? null : 0);
  // Tools that generate unit files also list members that were added later, and switch the state to `existing` after
  // the first start.
  const later = ["--initial-cluster", `default=${any},other=http://127.0.0.1:1`];
  const state = "--initial-cluster-state=existing";
  const again = new Running(t, ["etcd", "--data-dir", dataDir, ...urls, ...later, state]);
  await again.logs("default serves");
  assert.match((await run(["etcd", "--version"])).stdout, /^etcd Version: 3\.7\./);
});
