/** `quorate etcd` starts in directories that `etcdutl snapshot restore` has written. */

import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { ownAddress } from "@quorate/testkit/addresses";
import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";
import { COMMAND } from "@quorate/testkit/node-process";
import { EtcdCluster } from "@quorate/testkit/peers/etcd";
import { addUsers, Etcdctl } from "@quorate/testkit/peers/etcdctl";
import { etcdProgram } from "@quorate/testkit/peers/installed";
import { Program, run } from "@quorate/testkit/programs";
import { withServers } from "@quorate/testkit/servers";

function start(t: TestContext, name: string, host: string, dataDir: string, ...flags: readonly string[]): Program {
  const urls = [`--listen-client-urls=http://${host}:2379`, `--listen-peer-urls=http://${host}:2380`];
  const member = new Program(process.execPath, [
    COMMAND,
    "etcd",
    `--name=${name}`,
    `--data-dir=${dataDir}`,
    ...urls,
    ...flags,
  ]);
  atEnd(t, () => member.killed());
  return member;
}

async function restore(file: string, dataDir: string, ...flags: readonly string[]): Promise<void> {
  const { status, stderr } = await run(etcdProgram("etcdutl"), [
    "snapshot",
    "restore",
    file,
    `--data-dir=${dataDir}`,
    ...flags,
  ]);
  assert.equal(status, 0, stderr);
}

async function hasData(member: Program, host: string, flags: readonly string[]): Promise<void> {
  const etcdctl = new Etcdctl(`${host}:2379`).with(["--user=root:secret", "--dial-timeout=10s"]);
  assert.equal(await member.until("it reads", () => etcdctl.do(["get", "key", ...flags])), "key\nvalue\n");
}

test("members start from what etcdutl has restored, but not where etcd has run", async (t) => {
  const directory = temporaryDirectory(t);
  const file = path.join(directory, "snapshot");
  await withServers(await EtcdCluster.start(), async (etcd) => {
    const etcdctl = new Etcdctl(etcd.endpoint());
    await etcdctl.do(["put", "key", "value"]);
    await addUsers(etcdctl);
    await etcdctl.do(["snapshot", "save", file, "--user=root:secret"]);
  });
  await withServers(await EtcdCluster.start({ snapshot: file }), async (etcd) => {
    await etcd.killAll();
    const refused = start(t, "n1", ownAddress(), etcd.dataDir("n1"));
    assert.equal(await refused.ended(), 2);
    assert.match(refused.stderr, /has data of etcd/);
  });

  await t.test("two members found one cluster", async (sub) => {
    const hosts = Object.entries({ a: ownAddress(), b: ownAddress() });
    const cluster = `--initial-cluster=${hosts.map(([name, host]) => `${name}=http://${host}:2380`).join()}`;
    const checks = [];
    for (const [name, host] of hosts) {
      const dataDir = path.join(directory, name);
      await restore(file, dataDir, `--name=${name}`, cluster, `--initial-advertise-peer-urls=http://${host}:2380`);
      const member = start(sub, name, host, dataDir);
      checks.push(() => hasData(member, host, []));
    }
    for (const check of checks) await check();
    assert.deepEqual(fs.readdirSync(path.join(directory, "a")), ["member"]);
  });

  await t.test("one member, with another name and a higher revision, after an interruption", async (sub) => {
    const [host, dataDir] = [ownAddress(), path.join(directory, "alone")];
    await restore(file, dataDir, "--bump-revision=1000", "--mark-compacted");
    fs.mkdirSync(path.join(dataDir, "member.converted", "recovering"), { recursive: true });
    const first = start(sub, "other", host, dataDir);
    await hasData(first, host, ["--rev=1002"]);
    await first.killed();
    fs.renameSync(path.join(dataDir, "member"), path.join(dataDir, "member.converted"));
    fs.mkdirSync(path.join(dataDir, "member.original"));
    await hasData(start(sub, "other", host, dataDir), host, []);
    assert.deepEqual(fs.readdirSync(dataDir), ["member"]);
  });

  await t.test("with --wal-dir, only the log that etcdutl has written is deleted", async (sub) => {
    const [dataDir, walDir] = [path.join(directory, "apart"), path.join(directory, "log")];
    const [host, flag] = [ownAddress(), `--wal-dir=${walDir}`];
    const etcdLog = path.join(walDir, "0000000000000000-0000000000000000.wal");
    await restore(file, dataDir, flag);
    assert.ok(fs.existsSync(etcdLog));
    const first = start(sub, "default", host, dataDir, flag);
    await hasData(first, host, []);
    await first.killed();
    const log = fs.realpathSync(path.join(dataDir, "member", "wal"));
    assert.deepEqual(fs.readdirSync(walDir), [path.basename(log)]);

    // If etcdutl is not given the flag, a file of that name belongs to the old etcd, which needs it for a rollback.
    fs.rmSync(dataDir, { recursive: true });
    fs.writeFileSync(etcdLog, "the old log");
    await restore(file, dataDir);
    await hasData(start(sub, "default", host, dataDir, flag), host, []);
    assert.equal(fs.readFileSync(etcdLog, "utf8"), "the old log");
  });
});
