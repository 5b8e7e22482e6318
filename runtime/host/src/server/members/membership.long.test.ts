/** Members are added and removed while the cluster works: real sockets and disks, one process. */

import assert from "node:assert/strict";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import path from "node:path";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";

import type { EngineName, MembershipChange } from "@quorate/consensus";
import { Journal } from "@quorate/consensus/conformance";
import { type Address } from "@quorate/net";
import { until } from "@quorate/testkit/wait";

import { HostError } from "../../core/errors.ts";
import { type Group, type Member } from "../../core/group/group.ts";
import { Node } from "../node.ts";

const FOUNDERS = ["n1", "n2", "n3"];
const ANY_PORT: Address = { host: "127.0.0.1", port: 0 };

class Cluster {
  readonly running = new Map<string, { readonly node: Node; readonly group: Group<number> }>();
  readonly fatal: unknown[] = [];
  private readonly directory: string;
  private readonly engine: EngineName;
  private readonly addresses = new Map<string, Address>(FOUNDERS.map((name) => [name, ANY_PORT]));

  constructor(directory: string, engine: EngineName) {
    this.directory = directory;
    this.engine = engine;
  }

  async start(name: string): Promise<void> {
    if (!this.addresses.has(name)) this.addresses.set(name, ANY_PORT);
    const node = new Node({
      name,
      members: this.addresses,
      listen: ANY_PORT,
      founders: FOUNDERS,
      dataDir: path.join(this.directory, name),
      onFatal: (error) => this.fatal.push(error),
    });
    const group = node.replicate({
      id: 1,
      name: "journal",
      machine: new Journal(),
      engine: this.engine,
      log: { electionMs: 300, heartbeatMs: 50 },
      replica: { checkpointBytes: 4_000, keepBytes: 500 },
    });
    this.running.set(name, { node, group });
    this.addresses.set(name, await node.start());
  }

  async stop(name: string): Promise<void> {
    await this.running.get(name)?.node.stop({ graceMs: 1 });
    this.running.delete(name);
  }

  /**
   * Starts a node that was removed from the cluster, and returns the error with which it stops. The node learns of its
   * removal from its own log or from another member.
   */
  async refusal(name: string): Promise<unknown> {
    try {
      await this.start(name);
    } catch (error) {
      return error;
    }
    await until(() => this.fatal.length > 0);
    return this.fatal.splice(0)[0];
  }

  group(name: string): Group<number> {
    return this.running.get(name)!.group;
  }

  address(name: string): string {
    const { host, port } = this.addresses.get(name)!;
    return `${host}:${port}`;
  }

  /** Requests a change through the node `name`, and retries until it succeeds, because there may be an election. */
  async reconfigure(name: string, ...changes: readonly MembershipChange[]): Promise<void> {
    for (;;) {
      try {
        await this.group(name).reconfigure(changes);
        return;
      } catch (error) {
        if (!(error instanceof HostError)) throw error;
        const { data } = error;
        if (data.code === "changeRefused" && data.problem === "alreadyMember") return;
        if (data.code === "changeRefused" && data.problem === "unknownMember") return;
        const isTransient = data.code === "changeRefused" && data.problem !== "usedName";
        if (!isTransient && data.code !== "rejected") throw error;
        await pause();
      }
    }
  }
}

function pause(): Promise<void> {
  return new Promise((resolve) => {
    setTimeout(resolve, 20);
  });
}

async function withCluster(engine: EngineName, run: (cluster: Cluster) => Promise<void>): Promise<void> {
  const directory = await mkdtemp(path.join(tmpdir(), "quorate-members-"));
  const cluster = new Cluster(directory, engine);
  try {
    await Promise.all(FOUNDERS.map((name) => cluster.start(name)));
    await until(() => FOUNDERS.every((name) => cluster.group(name).members.length > 0));
    await run(cluster);
    assert.deepEqual(cluster.fatal, []);
  } finally {
    await Promise.all([...cluster.running.keys()].map((name) => cluster.stop(name)));
    await rm(directory, { recursive: true });
  }
}

function bytes(text: string): Uint8Array {
  return new TextEncoder().encode(text);
}

function partOf(members: readonly Member[], name: string): Member["part"] | undefined {
  return members.find(({ node }) => node === name)?.part;
}

test("a removed node gets the full time to receive its response, even soon after another change", async () => {
  await withCluster("raft", async (cluster) => {
    await cluster.start("n4");
    const address = cluster.address("n4");
    await cluster.reconfigure("n1", { type: "add", node: "n4", as: "learner", address });
    await until(() => partOf(cluster.group("n4").members, "n4") === "learner");
    await delay(500);
    // Half a second has now passed since the first change. A slow machine can only make the measured time longer.
    const startMs = performance.now();
    await cluster.reconfigure("n4", { type: "remove", node: "n4" });
    await until(() => cluster.fatal.length > 0);
    assert.ok(performance.now() - startMs > 900);
    assert.match(String(cluster.fatal.splice(0)[0]), /n4 was removed from the cluster/);
  });
});

for (const engine of ["raft", "paxos", "zab"] as const) {
  test(`${engine}: a fourth node joins, catches up from a snapshot, votes, and replaces a removed one`, async () => {
    await withCluster(engine, async (cluster) => {
      for (let i = 0; i < 100; i++) await cluster.group("n1").execute(bytes(`line ${i} ${"x".repeat(80)}`));
      await cluster.start("n4");
      const address = cluster.address("n4");
      await cluster.reconfigure("n2", { type: "add", node: "n4", as: "voter", address });
      await until(() => partOf(cluster.group("n4").members, "n4") === "voter");
      await cluster.group("n4").read("linearizable");
      assert.equal((cluster.group("n4").machine as Journal).length, 100);

      await cluster.reconfigure("n4", { type: "remove", node: "n1" });
      await until(() => partOf(cluster.group("n4").members, "n1") === undefined);
      await cluster.stop("n1");
      // Without n1, two of {n2 n3 n4} form a quorum, n4 among them.
      await cluster.stop("n3");
      assert.equal(await cluster.group("n4").execute(bytes("after")), 100);
      // A restarted node takes the members from the log, not from its configuration.
      await cluster.start("n3");
      await cluster.stop("n2");
      assert.equal(await cluster.group("n3").execute(bytes("again")), 101);
      assert.equal(partOf(cluster.group("n3").members, "n4"), "voter");
      assert.equal(partOf(cluster.group("n3").members, "n1"), undefined);
    });
  });

  test(`${engine}: a member that was down receives the log of a leader that was added meanwhile`, async () => {
    await withCluster(engine, async (cluster) => {
      await cluster.stop("n3");
      await cluster.start("n4");
      const address = cluster.address("n4");
      await cluster.reconfigure("n1", { type: "add", node: "n4", as: "voter", address });
      await until(() => partOf(cluster.group("n4").members, "n4") === "voter");
      while (!cluster.group("n4").isLeader) await cluster.group("n1").transfer("n4").catch(pause);
      await cluster.start("n3");
      await cluster.group("n3").read("linearizable");
      assert.equal(partOf(cluster.group("n3").members, "n4"), "voter");
      assert.ok(cluster.group("n4").isLeader);
    });
  });

  test(`${engine}: a learner follows without voting, and is promoted and demoted; invalid changes are rejected with the reason`, async () => {
    await withCluster(engine, async (cluster) => {
      await cluster.start("n4");
      const address = cluster.address("n4");
      await cluster.reconfigure("n1", { type: "add", node: "n4", as: "learner", address });
      await cluster.group("n3").execute(bytes("x"));
      await until(() => partOf(cluster.group("n4").members, "n4") === "learner");
      await cluster.reconfigure("n3", { type: "promote", node: "n4" });
      await until(() => partOf(cluster.group("n4").members, "n4") === "voter");
      await cluster.reconfigure("n3", { type: "demote", node: "n4" });
      await until(() => partOf(cluster.group("n4").members, "n4") === "learner");
      await assert.rejects(
        cluster.group("n2").reconfigure([{ type: "add", node: "n1", as: "voter" }]),
        /nothing was changed: n1 already has that role/,
      );
    });
  });

  test(`${engine}: a removed node stops with the reason, and does not start again`, async () => {
    await withCluster(engine, async (cluster) => {
      await cluster.start("n4");
      const address = cluster.address("n4");
      await cluster.reconfigure("n1", { type: "add", node: "n4", as: "learner", address });
      await until(() => partOf(cluster.group("n4").members, "n4") === "learner");
      await cluster.reconfigure("n1", { type: "remove", node: "n4" });
      await until(() => cluster.fatal.length > 0);
      const [error] = cluster.fatal.splice(0);
      assert.match(String(error), /n4 was removed from the cluster/);
      await cluster.stop("n4");
      const others = FOUNDERS.map((name) => cluster.running.get(name)!.node);
      await until(() => !others.some((node) => node.peers.has("n4")));
      // The node learns of its removal from its own log, or from the other members.
      const refused = await cluster.refusal("n4");
      assert.match(String(refused), /n4 was removed from the cluster/);
      assert.equal(await cluster.group("n2").execute(bytes("x")), 0);
    });
  });
}
