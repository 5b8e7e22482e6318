/**
 * Removes, re-adds and restarts members of `quorate etcd` in the same ways as kubeadm, Helm charts and Ansible roles
 * do.
 */

import assert from "node:assert/strict";
import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { test, type TestContext } from "node:test";

import { ownAddress } from "@quorate/testkit/addresses";
import { Authority } from "@quorate/testkit/authority";
import { copyDataDirectory } from "@quorate/testkit/cleanup";
import { COMMAND } from "@quorate/testkit/node-process";
import { Etcdctl } from "@quorate/testkit/peers/etcdctl";
import { Program } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";

/**
 * A simulated machine that runs one member with TLS. Its certificate names both its own IP address and 127.0.0.1, which
 * is where its outgoing connections come from.
 */
class Machine {
  readonly name: string;
  readonly host: string = ownAddress();
  readonly etcdctl: Etcdctl;
  peerPort = 2380;
  variables: Readonly<Record<string, string>> = {};
  process: Program | undefined;
  private readonly directory: string;

  constructor(t: TestContext, name: string, authority: Authority) {
    this.name = name;
    this.directory = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-etcd-"));
    const { cert, key } = authority.issue({ names: [this.host, "127.0.0.1"] });
    for (const [file, text] of Object.entries({ cacert: authority.pem, cert, key })) {
      fs.writeFileSync(this.file(file), text, { mode: 0o600 });
    }
    const tls = ["cacert", "cert", "key"].map((file) => `--${file}=${this.file(file)}`);
    this.etcdctl = new Etcdctl(`https://${this.host}:2379`).with(tls);
    t.after(async () => {
      await this.kill();
      fs.rmSync(this.directory, { recursive: true });
    });
  }

  get peerUrl(): string {
    return `https://${this.host}:${this.peerPort}`;
  }

  start(...flags: readonly string[]): void {
    const tls = ["", "peer-"].flatMap((prefix) => [
      `--${prefix}cert-file=${this.file("cert")}`,
      `--${prefix}key-file=${this.file("key")}`,
      `--${prefix}trusted-ca-file=${this.file("cacert")}`,
    ]);
    const own = [
      `--name=${this.name}`,
      `--data-dir=${this.file("data")}`,
      `--listen-client-urls=https://${this.host}:2379`,
      `--listen-peer-urls=${this.peerUrl}`,
    ];
    this.process = new Program(process.execPath, [COMMAND, "etcd", ...own, ...tls, ...flags], this.variables);
  }

  async serves(): Promise<void> {
    const member = this.process!;
    await member.until(`${this.name} serves`, () => member.stderr.includes(" serves "));
  }

  async hasData(): Promise<void> {
    await this.serves();
    const read = () => this.etcdctl.do(["get", "key"]);
    assert.equal(await until(`${this.name} reads`, read), "key\nvalue\n");
  }

  /** Looks up this member's id by its name in `etcdctl member list`, as deployment scripts do. */
  async id(): Promise<string> {
    const list = await this.etcdctl.do(["member", "list"]);
    const [, id] = new RegExp(`^(\\w+), started, ${this.name}, `, "m").exec(list) ?? [];
    assert.ok(id !== undefined, list);
    return id;
  }

  /** Returns the member names that this member lists. */
  async names(): Promise<readonly string[]> {
    const lines = (await this.etcdctl.do(["member", "list"])).trim().split("\n");
    return lines.map((line) => line.split(", ")[2]!).toSorted();
  }

  async kill(): Promise<void> {
    this.process?.kill();
    await this.process?.ended();
  }

  takeSnapshot(): void {
    copyDataDirectory(this.file("data"), this.file("snapshot"));
  }

  restoreSnapshot(): void {
    copyDataDirectory(this.file("snapshot"), this.file("data"));
  }

  wipe(): void {
    fs.rmSync(this.file("data/member"), { recursive: true });
  }

  /** Deletes the file with the founding members' addresses, which `quorate serve` does not write. */
  deleteAddresses(): void {
    fs.rmSync(this.file("data/member/cluster.json"));
  }

  /** Moves the data up from `data/member` to `data`, where `quorate serve` and earlier builds keep it. */
  moveDataUp(): void {
    fs.renameSync(this.file("data/member"), this.file("moved"));
    fs.rmdirSync(this.file("data"));
    fs.renameSync(this.file("moved"), this.file("data"));
  }

  private file(name: string): string {
    return path.join(this.directory, name);
  }
}

function listOf(...machines: readonly Machine[]): string {
  return `--initial-cluster=${machines.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join()}`;
}

/** Only the leader accepts this request, and on a busy machine any member may have become that. */
async function moveLeader(machines: readonly Machine[], id: string): Promise<void> {
  await until(`${id} leads`, () => Promise.any(machines.map(({ etcdctl }) => etcdctl.do(["move-leader", id]))));
}

async function found(t: TestContext): Promise<readonly [Machine, Machine]> {
  const authority = new Authority("etcd-ca");
  const [a, b] = [new Machine(t, "a", authority), new Machine(t, "b", authority)];
  for (const machine of [a, b]) machine.start(listOf(a, b));
  await until("a write succeeds", () => a.etcdctl.do(["put", "key", "value"]));
  await b.hasData();
  return [a, b];
}

async function foundThree(t: TestContext): Promise<readonly [Machine, Machine, Machine]> {
  const authority = new Authority("etcd-ca");
  const machine = (name: string): Machine => new Machine(t, name, authority);
  const all = [machine("a"), machine("b"), machine("c")] as const;
  for (const each of all) each.start(listOf(...all));
  await until("a write succeeds", () => all[0].etcdctl.do(["put", "key", "value"]));
  for (const each of all) await each.hasData();
  return all;
}

test("a removed member is added again with its name and certificate", async (t) => {
  const [a, b] = await found(t);
  for (const [leaves, stays] of [
    [b, a],
    [b, a],
    [a, b],
  ] as const) {
    const id = await leaves.id();
    // Retry, because the remaining member may not be a voter yet.
    await until("it is removed", () => stays.etcdctl.do(["member", "remove", id]));
    await leaves.kill();
    leaves.wipe();
    await stays.etcdctl.do(["member", "add", leaves.name, `--peer-urls=${leaves.peerUrl}`]);
    leaves.start(listOf(a, b), "--initial-cluster-state=existing");
    await leaves.hasData();
    assert.notEqual(await leaves.id(), id);
  }
  for (const machine of [a, b]) await machine.kill();
  for (const machine of [a, b]) machine.start(listOf(a, b));
  for (const machine of [a, b]) await machine.hasData();
});

test("a founder keeps its id with a new URL and any --initial-cluster", async (t) => {
  const [a, b] = await found(t);
  const [id, obsolete] = [await b.id(), listOf(a, b)];
  b.peerPort = 2480;
  await a.etcdctl.do(["member", "update", id, `--peer-urls=${b.peerUrl}`]);
  for (const flags of [[listOf(a, b)], [obsolete], [listOf(a)], []]) {
    await b.kill();
    b.start(...flags);
    await b.hasData();
    assert.equal(await b.id(), id);
  }
});

test("a member that removes itself responds, and exits with status 0", async (t) => {
  const [a, b] = await found(t);
  await b.etcdctl.do(["member", "remove", await b.id()]);
  assert.equal(await b.process!.ended(), 0);
  assert.match(b.process!.stderr, /b was removed from the cluster; .* etcdctl member add/);
  await a.hasData();
});

test("a member keeps using data that lies directly in --data-dir instead of member/, and warns", async (t) => {
  const [a, b] = await found(t);
  await b.kill();
  b.moveDataUp();
  b.start(listOf(a, b));
  await b.hasData();
  assert.match(b.process!.stderr, /scripts that test or delete \S+member will not find this member's data/);
});

test("the only founder of a grown cluster loses its disk, starts with its first flags, and gets the data", async (t) => {
  const authority = new Authority("etcd-ca");
  const [a, b, c] = ["a", "b", "c"].map((name) => new Machine(t, name, authority)) as [Machine, Machine, Machine];
  a.start(listOf(a));
  await until("a write succeeds", () => a.etcdctl.do(["put", "key", "value"]));
  for (const members of [
    [a, b],
    [a, b, c],
  ]) {
    const added = members.at(-1)!;
    await until("it is added", () => a.etcdctl.do(["member", "add", added.name, `--peer-urls=${added.peerUrl}`]));
    added.start(listOf(...members), "--initial-cluster-state=existing");
    await added.hasData();
  }
  await moveLeader([a, b, c], await c.id());
  await c.hasData();
  // A sole founder that hears from its members in time simply joins them. So keep them down until it has founded a
  // cluster.
  for (const machine of [a, b, c]) await machine.kill();
  a.wipe();
  a.start(listOf(a));
  assert.equal(await until("a reads", () => a.etcdctl.do(["get", "key"])), "");
  // It gives that cluster up when it meets the older one, and starts again by itself.
  for (const machine of [b, c]) machine.start(listOf(a, b, c), "--initial-cluster-state=existing");
  await until("a gives its data up", () => a.process!.stderr.includes("The next start sets it aside"));
  await a.hasData();
  assert.deepEqual(await a.names(), ["a", "b", "c"]);
});

test("a founder that starts late cannot acknowledge a write which it would lose with its disk", async (t) => {
  const authority = new Authority("etcd-ca");
  const all = ["a", "b", "c"].map((name) => new Machine(t, name, authority)) as [Machine, Machine, Machine];
  const [a, b, c] = all;
  for (const machine of [a, b]) machine.start(listOf(...all));
  await until("a write succeeds", () => a.etcdctl.do(["put", "key", "value"]));
  await a.kill();
  c.start(listOf(...all));
  await c.process!.until("c waits", () => c.process!.stderr.includes("the disk of c is not a member of etcd yet"));
  assert.notEqual((await b.etcdctl.try(["put", "late", "value", "--command-timeout=1s"])).status, 0);
  for (const machine of [b, c]) await machine.kill();
  c.wipe();
  for (const machine of [a, c]) machine.start(listOf(...all));
  await c.process!.until("c waits", () => c.process!.stderr.includes("the disk of c is not a member of etcd yet"));
  b.start(listOf(...all));
  for (const machine of all) await machine.hasData();
});

test("a member that has lost its disk rejoins with either --initial-cluster-state, and keeps its id", async (t) => {
  const [a, b, c] = await foundThree(t);
  const id = await c.id();
  for (const state of ["new", "existing"]) {
    await c.kill();
    c.wipe();
    c.start(listOf(a, b, c), `--initial-cluster-state=${state}`);
    await c.hasData();
    assert.equal(await c.id(), id);
  }
});

test("all members serve again after their directories were put back from snapshots of different times", async (t) => {
  const all = await foundThree(t);
  const [a, b, c] = all;
  const ids = await Promise.all(all.map((machine) => machine.id()));
  for (const machine of all) {
    await machine.kill();
    machine.takeSnapshot();
    machine.start(listOf(...all));
    await until("a write succeeds", () => machine.etcdctl.do(["put", "last", machine.name]));
    for (const each of all) await each.hasData();
  }
  for (const machine of all) await machine.kill();
  for (const machine of all) machine.restoreSnapshot();
  for (const machine of all) machine.start(listOf(...all));
  for (const machine of all) await machine.hasData();
  assert.match(c.process!.stderr, /resumes from the disk of c.*the restore are lost/);
  assert.equal(await a.etcdctl.do(["get", "last"]), "last\nb\n");
  assert.deepEqual(await Promise.all(all.map((machine) => machine.id())), ids);
  // Only a voter can lead.
  for (const id of ids.slice(0, 2)) await moveLeader(all, id);
  await c.kill();
  await until("a and b write", () => b.etcdctl.do(["put", "later", "value"]));
});

const FORCE = "--force-new-cluster";

test("the last of three members forces a new cluster, which grows again", async (t) => {
  const [a, b, c] = await foundThree(t);
  for (const machine of [b, c, a]) await machine.kill();
  a.start(listOf(a, b, c), FORCE);
  await a.hasData();
  assert.match(a.process!.stderr, /May be missing: .* only b and c stored/);
  assert.deepEqual(await a.names(), ["a"]);
  // The joining machines get the `FORCE` flag too, as they would if it were in settings that all machines share.
  const flags = [listOf(a, b, c), "--initial-cluster-state=existing", FORCE];
  for (const machine of [b, c]) {
    machine.wipe();
    await a.etcdctl.do(["member", "add", machine.name, `--peer-urls=${machine.peerUrl}`]);
    machine.start(...flags);
    await machine.hasData();
  }
  // Retry the transfer until `c` is a voter, because only a voter can become the leader.
  const id = await c.id();
  await until("c leads", () => a.etcdctl.do(["move-leader", id]));
  await a.kill();
  await until("b and c write", () => b.etcdctl.do(["put", "later", "value"]));

  for (const machine of [b, c]) await machine.kill();
  for (const machine of [a, b]) machine.start(...flags);
  for (const machine of [a, b]) {
    await machine.hasData();
    assert.match(machine.process!.stderr, /no effect, since the previous start also had this flag/);
    assert.deepEqual(await machine.names(), ["a", "b", "c"]);
  }
  assert.equal(await a.etcdctl.do(["get", "later"]), "later\nvalue\n");

  await a.kill();
  a.start(listOf(a, b, c));
  await a.hasData();
  for (const machine of [b, a]) await machine.kill();
  a.start(...flags);
  await a.hasData();
  assert.deepEqual(await a.names(), ["a"], "after a start without the flag, it has its effect");
});

test("a forced cluster does not run beside the old one", async (t) => {
  const [a, b, c] = await foundThree(t);
  await a.kill();
  await b.hasData();
  a.start(listOf(a, b, c), FORCE);
  assert.equal(await a.process!.ended(), 75, a.process!.stderr);
  assert.match(a.process!.stderr, /is refused, since a cluster with a leader runs on b/);

  for (const machine of [b, c]) await machine.kill();
  a.start(listOf(a, b, c), FORCE);
  await a.hasData();
  for (const machine of [b, c]) machine.start(listOf(a, b, c));
  for (const machine of [b, c]) {
    assert.equal(await machine.process!.ended(), 1);
    assert.match(machine.process!.stderr, /cluster of a, which has replaced the old one/);
  }

  // The old members remember that they were replaced, so going back to their data takes another recovery.
  await a.kill();
  for (const machine of [b, c]) machine.start(listOf(a, b, c));
  for (const machine of [b, c]) await until(() => machine.process!.stderr.includes("never serves its data again"));
  await assert.rejects(b.etcdctl.do(["put", "sold", "twice"]));
  for (const machine of [b, c]) await machine.kill();
  b.start(listOf(a, b, c), FORCE);
  await b.hasData();
});

test("--force-new-cluster on a member without log entries or saved addresses does not stop the others", async (t) => {
  const [a, b, c] = await foundThree(t);
  await a.kill();
  await b.hasData();
  a.deleteAddresses();
  a.start(listOf(a, b, c), FORCE);
  assert.equal(await a.process!.ended(), 75, a.process!.stderr);
  assert.match(a.process!.stderr, /is refused, since a cluster with a leader runs on b/);

  // The other members reject a wiped founder that may not rejoin. Its failed start leaves a data directory without log
  // entries.
  a.wipe();
  a.variables = { QUORATE_REJOIN: "false" };
  a.start(listOf(a, b, c));
  assert.equal(await a.process!.ended(), 1);
  a.variables = {};
  for (const machine of [b, c]) await machine.kill();
  a.start(listOf(a, b, c), FORCE);
  await a.serves();
  assert.match(a.process!.stderr, /has no effect, since \S+ has no data/);
  for (const machine of [b, c]) machine.start(listOf(a, b, c));
  for (const machine of [b, c]) await machine.hasData();
});

test("members of the original cluster exit even after --force-new-cluster was used twice", async (t) => {
  const [a, b, c] = await foundThree(t);
  for (const machine of [b, c, a]) await machine.kill();
  a.start(listOf(a, b, c), FORCE);
  await a.hasData();
  await a.kill();
  a.start(listOf(a));
  await a.hasData();
  await a.etcdctl.do(["member", "add", "d", `--peer-urls=https://${a.host}:2480`]);
  await a.kill();
  a.start(listOf(a), FORCE);
  await a.hasData();
  assert.match(a.process!.stderr, /has made a the only member/);
  for (const machine of [b, c]) machine.start(listOf(a, b, c));
  for (const machine of [b, c]) {
    assert.equal(await machine.process!.ended(), 1);
    assert.match(machine.process!.stderr, /cluster of a, which has replaced the old one/);
  }
});
