/** Tests empty, replaced and rolled-back disks, with nodes that run in this process and talk over TCP. */

import assert from "node:assert/strict";
import fs from "node:fs";
import { tmpdir } from "node:os";
import path from "node:path";
import { test, type TestContext } from "node:test";
import { setTimeout as pause } from "node:timers/promises";

import type { EngineName } from "@quorate/consensus";
import { Journal } from "@quorate/consensus/conformance";
import { utf8 } from "@quorate/kernel";
import type { Address } from "@quorate/net";

import type { Group } from "../../core/group/group.ts";
import { Node } from "../node.ts";
import type { NodeOptions } from "../node-options.ts";

const NAMES = ["n1", "n2", "n3"];
const ANY_PORT: Address = { host: "127.0.0.1", port: 0 };

interface Member {
  readonly node: Node;
  readonly group: Group<number>;
  readonly journal: Journal;
  readonly added: Group<number> | undefined;
  readonly fatal: unknown[];
}

class Cluster {
  readonly addresses = new Map(NAMES.map((name) => [name, ANY_PORT]));
  /** The events that all groups have reported, as JSON. */
  readonly events: string[] = [];
  /** Whether the members that start from now on have a second group. */
  hasAddedGroup = false;
  private readonly directory = fs.mkdtempSync(path.join(tmpdir(), "quorate-admission-"));
  private readonly members = new Map<string, Member>();
  private readonly engine: EngineName;

  constructor(t: TestContext, engine: EngineName = "raft") {
    this.engine = engine;
    t.after(async () => {
      await this.stop(...this.members.keys());
      fs.rmSync(this.directory, { recursive: true });
    });
  }

  async start(
    name: string,
    { disk = name, ...options }: Partial<Omit<NodeOptions, "disk">> & { disk?: string } = {},
  ): Promise<Member> {
    const [fatal, journal] = [new Array<unknown>(), new Journal()];
    const node = new Node({
      name,
      members: this.addresses,
      listen: ANY_PORT,
      dataDir: this.dataDir(disk),
      rejoin: true,
      onEvent: (event) => this.events.push(JSON.stringify(event)),
      onFatal: (error) => fatal.push(error),
      ...options,
    });
    const group = node.replicate({
      id: 1,
      name: "journal",
      machine: journal,
      engine: this.engine,
      log: { electionMs: 600, heartbeatMs: 60 },
      replica: { checkpointBytes: 20_000, keepBytes: 2_000 },
    });
    const second = { id: 2, name: "added", machine: new Journal() };
    const added = this.hasAddedGroup ? node.replicate(second) : undefined;
    const member = { node, group, journal, added, fatal };
    this.members.set(name, member);
    this.addresses.set(name, await node.start());
    return member;
  }

  /** Starts all members, and waits until each has met both others and has executed a command. */
  async found(): Promise<void> {
    const all = await Promise.all(NAMES.map((name) => this.start(name)));
    for (const { group } of all) await group.execute(utf8("first"), { timeoutMs: 30_000 });
    await until(() => all.every(({ node }) => node.admissionStatus!.met.length === 2));
  }

  async stop(...names: readonly string[]): Promise<void> {
    await Promise.all(names.map((name) => this.member(name).node.stop({ graceMs: 1 })));
    for (const name of names) this.addresses.set(name, ANY_PORT);
  }

  member(name: string): Member {
    return this.members.get(name)!;
  }

  dataDir(disk: string): string {
    return path.join(this.directory, disk);
  }

  /** Waits until every member has committed the change that makes the current disk of `name` a voter. */
  async votes(name: string): Promise<void> {
    await until(() => {
      return NAMES.map((each) => this.member(each).group).every(({ disks, log }) => {
        return (
          disks.voters.includes(this.member(name).node.admissionStatus!.diskId) &&
          log.commitIndex >= log.configurationIndex
        );
      });
    });
  }
}

async function until<T>(holds: () => T | false | undefined): Promise<T> {
  const deadline = performance.now() + 40_000;
  for (;;) {
    const value = holds();
    if (value !== false && value !== undefined) return value;
    assert.ok(performance.now() < deadline, `it never holds that ${holds.toString()}`);
    await pause(10);
  }
}

async function failureOf({ fatal }: Member): Promise<string> {
  await until(() => fatal.length > 0);
  return String(fatal[0]);
}

for (const engine of ["raft", "paxos", "zab"] as const) {
  test(`on ${engine}, each member in turn gets an empty disk and keeps its name`, async (t) => {
    const cluster = new Cluster(t, engine);
    await cluster.found();
    let lines = NAMES.length;
    for (const name of [...NAMES, "n1"]) {
      await cluster.stop(name);
      fs.renameSync(cluster.dataDir(name), cluster.dataDir(`${name}-${lines}`));
      const { group, journal, fatal } = await cluster.start(name);
      // Submit the command early, while the node with the empty disk does not yet know whether its cluster is new.
      assert.equal(await group.execute(new Uint8Array(9000), { timeoutMs: 40_000 }), lines++);
      await cluster.votes(name);
      assert.equal(journal.length, lines);
      assert.deepEqual([group.status().voters, group.log.configuration.removed], [NAMES, []]);
      assert.deepEqual(fatal, []);
    }
    const { group } = cluster.member("n2");
    await until(() => group.log.leader !== undefined);
    assert.ok(NAMES.includes(group.status().leader!));
    assert.deepEqual(
      cluster.events.filter((event) => event.includes("#")),
      [],
    );

    // The two new disks form a majority, even after a restart, and they reject every former disk of the third member.
    await cluster.stop("n1", "n2");
    await cluster.start("n2");
    await cluster.member("n3").group.execute(utf8("without n1"), { timeoutMs: 40_000 });
    await cluster.member("n2").group.read("linearizable", 40_000);
    for (const disk of ["n1-3", "n1-6"]) {
      assert.match(await failureOf(await cluster.start("n1", { disk })), /gone on without it/);
      await cluster.stop("n1");
    }
  });
}

for (const engine of ["raft", "paxos", "zab"] as const) {
  test(`on ${engine}, a member keeps the entries aside that a new leader replaces`, async (t) => {
    const cluster = new Cluster(t, engine);
    await cluster.found();
    const leader = await until(() => NAMES.find((name) => cluster.member(name).group.isLeader));
    const others = NAMES.filter((name) => name !== leader);
    const { node, group } = cluster.member(leader);
    node.partitionFrom(new Set(others));
    const { lastIndex } = group.log;
    group.submit(utf8("only on the leader"), () => {});
    await until(() => group.log.lastIndex > lastIndex);
    await pause(10);
    await cluster.stop(leader);
    await cluster.member(others[0]!).group.execute(utf8("instead"), { timeoutMs: 40_000 });
    await (await cluster.start(leader)).group.read("linearizable", 40_000);

    const directory = path.join(cluster.dataDir(leader), "dropped");
    const [file] = fs.readdirSync(directory);
    const lines = fs.readFileSync(path.join(directory, file!), "utf8").trim().split("\n");
    const kept = lines.map((line) => atob((JSON.parse(line) as { base64: string }).base64));
    assert.match(kept.join(), /only on the leader/);
  });
}

test("an older copy is recognized although it was restarted often before it met anybody", async (t) => {
  const cluster = new Cluster(t);
  await cluster.found();
  await cluster.stop("n2");
  fs.cpSync(cluster.dataDir("n2"), cluster.dataDir("copy"), { recursive: true });
  await (await cluster.start("n2")).group.read("linearizable", 40_000);
  await until(() => cluster.member("n3").node.peers.get("n2"));
  await cluster.stop(...NAMES);
  for (let start = 0; start < 20; start++) {
    await cluster.start("n2", { disk: "copy" });
    await cluster.stop("n2");
  }
  await cluster.start("n3");
  assert.match(await failureOf(await cluster.start("n2", { disk: "copy", rejoin: false })), /older copy/);
});

test("a group can be added after most founders have got new disks, and survives the next one", async (t) => {
  const cluster = new Cluster(t);
  const replace = async (name: string): Promise<void> => {
    await cluster.stop(name);
    fs.rmSync(cluster.dataDir(name), { recursive: true });
    await (await cluster.start(name)).group.read("linearizable", 40_000);
    await cluster.votes(name);
  };
  const execute = (name: string): Promise<number> => {
    return cluster.member(name).added!.execute(utf8(name), { timeoutMs: 40_000 });
  };
  await cluster.found();
  await replace("n1");
  await replace("n2");
  cluster.hasAddedGroup = true;
  for (let round = 0; round < 2; round++) {
    await cluster.stop(...NAMES);
    await Promise.all(NAMES.map((name) => cluster.start(name)));
    for (const name of NAMES) await execute(name);
  }
  await until(() => cluster.member("n3").added!.disks.voters.length === 3);
  await replace("n1");
  assert.equal(await execute("n1"), 6);
});

test("a member with a new disk becomes the leader and is removed by its name", async (t) => {
  const cluster = new Cluster(t);
  await cluster.found();
  await cluster.stop("n3");
  fs.rmSync(cluster.dataDir("n3"), { recursive: true });
  await (await cluster.start("n3")).group.read("linearizable", 40_000);
  await cluster.votes("n3");
  const { group } = cluster.member("n1");
  const groups = NAMES.map((name) => cluster.member(name).group);
  const leader = await until(() => groups.find((each) => each.isLeader));
  assert.equal(await leader.transfer("n3"), "n3");
  await group.read("linearizable");
  const added = group.reconfigure([{ type: "add", node: "n3", as: "voter" }]);
  await assert.rejects(added, /nothing was changed: n3 already/);
  const members = await group.reconfigure([{ type: "remove", node: "n3" }]);
  assert.deepEqual(
    members.map(({ node }) => node),
    ["n1", "n2"],
  );
  assert.match(await failureOf(cluster.member("n3")), /n3 was removed/);
});

test("an empty member that hears nobody starts no group, and rejoins when the others answer", async (t) => {
  const cluster = new Cluster(t);
  await cluster.found();
  await cluster.stop(...NAMES);
  fs.rmSync(cluster.dataDir("n2"), { recursive: true });
  cluster.events.length = 0;
  const { group } = await cluster.start("n2");
  await assert.rejects(group.read("linearizable", 1500), /no answer/);
  assert.deepEqual(
    cluster.events.filter((event) => event.includes("journal")),
    [],
  );
  // A node with an empty disk that has heard from no peer must not assume that the cluster is new, even after a
  // restart.
  await cluster.stop("n2");
  const { group: again, journal } = await cluster.start("n2");
  await Promise.all([cluster.start("n1"), cluster.start("n3")]);
  await again.read("linearizable", 40_000);
  assert.equal(journal.length, 3);
  await cluster.votes("n2");
});

test("two empty members found no cluster beside the one that still has the data", async (t) => {
  const cluster = new Cluster(t);
  await cluster.found();
  await cluster.stop("n2", "n3");
  for (const name of ["n2", "n3"]) fs.rmSync(cluster.dataDir(name), { recursive: true });
  const empty = await Promise.all([cluster.start("n2"), cluster.start("n3")]);
  await assert.rejects(empty[0].group.execute(utf8("lost"), { timeoutMs: 3000 }), /no answer/);
  for (const name of ["n2", "n3"]) {
    await until(() => cluster.member(name).node.clusterId === cluster.member("n1").node.clusterId);
  }
});

test("where a majority may found the cluster, a late founder's disk is admitted in the log before it votes", async (t) => {
  const cluster = new Cluster(t);
  const start = (name: string): Promise<Member> => cluster.start(name, { founding: "majority", rejoin: false });
  const [first] = await Promise.all([start("n1"), start("n2")]);
  await first.group.execute(utf8("early"), { timeoutMs: 40_000 });
  const { node, group } = await start("n3");
  await cluster.votes("n3");
  assert.deepEqual([node.admissionStatus?.isFirstDisk, group.disks.voters.includes("n3")], [true, false]);
  await cluster.stop("n1");
  assert.equal(await group.execute(utf8("late"), { timeoutMs: 40_000 }), 1);
});
