import assert from "node:assert/strict";
import { test } from "node:test";

import type { NodeId } from "@quorate/kernel";
import { Simulation } from "@quorate/lab";

import { type EngineName, engines, virtualLog } from "../engines.ts";
import type { VirtualLogVocabulary } from "../virtual-log/messages.ts";
import { NodeReplica } from "./node-replica.ts";
import { REPLICA_DEFAULTS } from "./config.ts";
import { Journal } from "./journal.ts";
import type { ReplicaRequest, ReplicaResponse, ReplicaVocabulary } from "./messages.ts";

const SEEDS = Number(process.env["QUORATE_SEEDS"] ?? 24);
const NODES = ["a", "b", "c"];

interface Release {
  readonly version: number;
  /**
   * The cluster version that commands starting with `!` require. Undefined if this software release does not know those
   * commands.
   */
  readonly feature: number | undefined;
}

const OLD: Release = { version: 1, feature: undefined };
const NEW: Release = { version: 2, feature: 2 };
/** A faulty release that added the feature without raising the version. */
const CARELESS: Release = { version: 1, feature: 1 };

class VersionedJournal extends Journal {
  readonly version: number;
  private readonly feature: number | undefined;

  constructor({ version, feature }: Release) {
    super(20);
    this.version = version;
    this.feature = feature;
  }

  versionOf(command: Uint8Array): number | undefined {
    return command[0] === "!".charCodeAt(0) ? this.feature : 1;
  }
}

type Member = NodeReplica<VirtualLogVocabulary, number>;

class Cluster {
  readonly releases = new Map<NodeId, Release>();
  readonly quotas = new Map<NodeId, number>();
  readonly discarded: NodeId[] = [];
  readonly sim: Simulation<ReplicaVocabulary<VirtualLogVocabulary, number>, Member>;
  readonly nodes: readonly NodeId[];

  /** @param seed - 0 for a network and disks without faults. */
  constructor(engine: EngineName, seed: number = 0, nodes: readonly NodeId[] = NODES) {
    this.nodes = nodes;
    const checkpointBytes = seed % 2 === 1 ? 300 : 1 << 20;
    const config = { ...REPLICA_DEFAULTS, checkpointBytes, keepBytes: 100 };
    this.sim = new Simulation({
      seed,
      nodes,
      create: (node) => {
        const machine = new VersionedJournal(this.releases.get(node) ?? OLD);
        const log = virtualLog(engine, { voters: nodes }, {});
        const quotaBytes = this.quotas.get(node) ?? 100;
        return new NodeReplica(log, machine, config, { quotaBytes, memoryQuotaBytes: 2 * quotaBytes });
      },
      latencyMs: [1, [5, 40][(seed >> 1) % 2]!],
      lossPermille: [0, 20, 100][seed % 3]!,
      duplicatePermille: seed === 0 ? 0 : 20,
      syncMs: [1, seed === 0 ? 2 : 30],
      lostCheckpointPermille: seed % 4 === 1 ? 300 : 0,
      freeze: true,
      onNote: (node, { type }) => void (type === "discarded" && this.discarded.push(node)),
    });
    this.sim.runFor(3000);
  }

  at(node: NodeId): Member {
    return this.sim.process(node) ?? assert.fail(`${node} is down`);
  }

  journal(node: NodeId): string[] {
    return (this.at(node).machine as Journal).commands;
  }

  get leader(): NodeId {
    return this.nodes.find((node) => this.sim.process(node)?.log.role === "leader")!;
  }

  get followers(): readonly NodeId[] {
    return this.nodes.filter((node) => node !== this.leader);
  }

  restart(node: NodeId, release?: Release, waitMs: number = 3000): void {
    if (release !== undefined) this.releases.set(node, release);
    if (this.sim.process(node) !== undefined) this.sim.crash(node);
    this.sim.start(node);
    this.sim.runFor(waitMs);
  }

  execution(text: string): ReplicaRequest {
    const command = new TextEncoder().encode(text);
    return { type: "execute", command, timeMs: Math.floor(this.sim.now), once: undefined };
  }

  /** Sends a request, and returns the response's type, or the reason if it is rejected. */
  ask(node: NodeId, request: ReplicaRequest | string): string {
    let response: ReplicaResponse<number> | undefined;
    const asked = typeof request === "string" ? this.execution(request) : request;
    this.sim.request(node, asked, (each) => (response = each));
    this.sim.runFor(200);
    return response?.type === "rejected" ? response.reason : (response?.type ?? "none");
  }

  /** Runs until `node` has a fault. */
  untilFault(node: NodeId): void {
    const deadline = this.sim.now + 6000;
    while (this.at(node).fault === "" && this.sim.now < deadline) this.sim.step();
    assert.notEqual(this.at(node).fault, "");
  }

  assertEqual(): void {
    for (const node of this.nodes) {
      assert.equal(this.at(node).fault, "", node);
      assert.deepEqual(this.journal(node), this.journal("a"), node);
      assert.deepEqual(this.at(node).execution.settings, this.at("a").execution.settings, node);
    }
  }

  /**
   * Runs random commands, crashes and partitions. `slip` injects an extra fault. All nodes are connected again at the
   * end.
   */
  disturb(slip: (node: NodeId) => void): void {
    const { sim, nodes } = this;
    const { random } = sim;
    for (let i = 0; i < 200; i++) {
      const node = nodes[random.below(nodes.length)]!;
      if (sim.process(node) === undefined) sim.start(node);
      else if (random.chance(1, 25)) sim.crash(node);
      else if (random.chance(1, 15)) slip(node);
      else {
        const hadFault = this.at(node).fault !== "";
        const isFeature = random.chance(1, 4);
        sim.request(node, this.execution(`${isFeature ? "!" : "x"}${i}`), ({ type }) => {
          if (type !== "executed") return;
          const { fault, execution } = this.at(node);
          assert.ok(!hadFault || fault === "", `${node} answers despite its fault`);
          assert.ok(!isFeature || execution.settings.version === 2, "a feature is used too early");
        });
      }
      if (random.chance(1, 30)) sim.partition(nodes.filter(() => random.chance(1, 2)));
      if (random.chance(1, 10)) sim.heal();
      sim.runFor(random.below(200));
    }
    sim.heal();
    for (const node of nodes) if (sim.process(node) === undefined) sim.start(node);
  }
}

const LOCAL_READ = { type: "read", level: "local" } as const;

for (const engine of Object.keys(engines) as EngineName[]) {
  test(`${engine}: a new command is rejected until all members support it, and a member can be downgraded until then`, () => {
    const cluster = new Cluster(engine);
    for (const node of ["a", "b"]) cluster.restart(node, NEW);
    assert.equal(cluster.ask("a", "!early"), "unsupported");
    cluster.sim.crash("c");
    cluster.sim.runFor(10_000);
    assert.equal(cluster.ask("a", "!early"), "unsupported");
    cluster.restart("b", OLD);
    assert.equal(cluster.ask("b", "x"), "executed");
    for (const node of ["b", "c"]) cluster.restart(node, NEW);
    assert.equal(cluster.ask("a", "!now"), "executed");
    cluster.assertEqual();

    cluster.restart("c", OLD);
    assert.match(cluster.at("c").fault, /cluster version is 2, but this release supports only 1/);
    assert.equal(cluster.ask("c", LOCAL_READ), "stopped");
    cluster.restart("c", NEW);
    cluster.ask("c", { type: "checkpoint" });
    assert.throws(() => cluster.restart("c", OLD), /cluster version is 2/);
  });

  test(`${engine}: a member halts before an unknown command, and a later release continues there`, () => {
    const cluster = new Cluster(engine);
    for (const node of ["a", "b"]) cluster.restart(node, CARELESS);
    cluster.ask("a", { type: "transfer", to: "c" });
    // A leader refuses to propose a command that its own release does not know.
    assert.equal(cluster.ask("c", "!own"), "unsupported");
    assert.equal(cluster.ask("a", "!one"), "none");
    cluster.ask("a", { type: "transfer", to: "a" });
    assert.equal(cluster.ask("a", "two"), "executed");
    assert.match(
      cluster.at("c").fault,
      /command from a that this release does not know: run the release that wrote the log, which may be newer or older$/,
    );
    assert.deepEqual(cluster.journal("c"), []);
    assert.deepEqual([cluster.ask("c", "x"), cluster.ask("c", LOCAL_READ)], ["stopped", "stopped"]);
    cluster.restart("c", CARELESS);
    assert.deepEqual(cluster.journal("c"), ["!one", "two"]);
  });

  test(`${engine}: a member that differs serves no client until it has a snapshot, also after a restart`, () => {
    for (const role of ["leader", "follower"]) {
      const cluster = new Cluster(engine);
      const node = role === "leader" ? cluster.leader : cluster.followers[0]!;
      cluster.ask(node, "x");
      cluster.journal(node)[0] = "wrong";
      cluster.ask(node, { type: "checkpoint" });
      cluster.untilFault(node);
      cluster.sim.partition([node]);
      assert.equal(cluster.ask(node, LOCAL_READ), "stopped");
      cluster.restart(node);
      assert.equal(cluster.ask(node, LOCAL_READ), "stopped");
      cluster.sim.heal();
      cluster.sim.runFor(5000);
      assert.equal(cluster.ask(node, "y"), "executed");
      cluster.restart(node, OLD, 0);
      assert.equal(cluster.at(node).fault, "");
      cluster.sim.runFor(3000);
      cluster.assertEqual();
      assert.deepEqual([cluster.journal("a"), cluster.discarded], [["x", "y"], [node]]);
    }
  });

  for (const [history, incarnation, last] of [
    ["fewer batches", 1, 1],
    ["more batches", 1, 9],
    ["an earlier incarnation", 0, 2],
    ["a later incarnation", 5, 2],
  ] as const) {
    test(`${engine}: a member serves again after it has fetched a state with ${history} in its session`, () => {
      const cluster = new Cluster(engine);
      const node = cluster.followers[0]!;
      for (const command of ["one", "two"]) cluster.ask(node, command);
      for (const other of NODES.filter((each) => each !== node)) {
        const sessions = cluster.at(other).execution["state"].nodes;
        sessions.open(node, incarnation);
        sessions.record(node, last, 0, []);
      }
      const answers: string[] = [];
      cluster.sim.request(node, cluster.execution("waiting"), ({ type }) => answers.push(type));
      cluster.ask(node, { type: "refresh", reason: "its history differs" });
      cluster.sim.runFor(5000);
      assert.deepEqual([answers, cluster.ask(node, "three")], [["sessionLost"], "executed"]);
      cluster.restart(node);
      assert.equal(cluster.ask(node, "four"), "executed");
      cluster.assertEqual();
      assert.deepEqual(cluster.journal(node), ["one", "two", "three", "four"]);
    });
  }

  test(`${engine}: a diverged state is detected under continuous writes`, () => {
    const cluster = new Cluster(engine);
    const { leader, sim } = cluster;
    const [node] = cluster.followers;
    cluster.journal(node!).push("wrong");
    for (let i = 0; i < 800; i++) {
      sim.request(leader, cluster.execution("x"));
      sim.runFor(4);
    }
    assert.deepEqual(cluster.discarded, [node]);
    sim.runFor(1000);
    cluster.assertEqual();
  });

  test(`${engine}: two members that differ serve no client and keep their states, until an operator chooses`, () => {
    const cluster = new Cluster(engine, 0, ["a", "b"]);
    cluster.journal("a").push("only here");
    cluster.sim.runFor(20_000);
    for (const node of cluster.nodes) assert.match(cluster.at(node).fault, /no majority agrees/);
    assert.deepEqual(cluster.discarded, []);
    cluster.ask("b", { type: "refresh", reason: "chosen" });
    cluster.sim.partition(["a"]);
    cluster.sim.runFor(6000);
    assert.equal(cluster.ask("a", { type: "refresh", reason: "the last state" }), "stale");
    cluster.sim.heal();
    cluster.sim.runFor(5000);
    cluster.assertEqual();
    assert.deepEqual(cluster.journal("b"), ["only here"]);
  });

  test(`${engine}: the quota is the highest that a majority allows, and survives snapshots`, () => {
    const cluster = new Cluster(engine);
    const quotaAfter = (node: NodeId, quota: number): number => {
      cluster.quotas.set(node, quota);
      cluster.ask(node, { type: "checkpoint" });
      cluster.restart(node);
      const { quotaBytes, memoryQuotaBytes } = cluster.at(node).execution.settings;
      assert.equal(memoryQuotaBytes, 2 * quotaBytes);
      return quotaBytes;
    };
    assert.deepEqual([quotaAfter("a", 1), quotaAfter("a", 900)], [100, 100]);
    cluster.sim.crash("c");
    cluster.sim.runFor(10_000);
    assert.equal(quotaAfter("b", 500), 500);
    const { lastIndex } = cluster.at("a").log;
    cluster.sim.runFor(10_000);
    assert.equal(cluster.at("a").log.lastIndex, lastIndex, "an idle group writes nothing");
    cluster.restart("c");
    cluster.assertEqual();
  });

  for (let seed = 1; seed <= SEEDS; seed++) {
    const nodes = seed % 5 === 0 ? [...NODES, "d", "e"] : NODES;

    test(`${engine}: an upgrade under faults discards no state (seed ${seed})`, () => {
      const cluster = new Cluster(engine, seed, nodes);
      cluster.disturb((node) => cluster.restart(node, NEW, 0));
      for (const node of nodes) cluster.restart(node, NEW, 0);
      cluster.sim.runFor(30_000);
      cluster.assertEqual();
      assert.deepEqual([cluster.at("a").execution.settings.version, cluster.discarded], [2, []]);
    });

    test(`${engine}: members become equal again when the state of one is damaged under faults (seed ${seed})`, () => {
      const cluster = new Cluster(engine, seed, nodes);
      cluster.disturb((node) => {
        // Corrupt only one node. With several wrong states, no state might have a majority.
        if (node !== "a") return;
        if (seed % 2 === 0) cluster.journal(node).push("wrong");
        else cluster.sim.request(node, { type: "refresh", reason: "damaged" });
      });
      cluster.sim.runFor(60_000);
      cluster.assertEqual();
    });
  }
}
