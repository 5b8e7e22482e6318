/** Conformance scenarios for writes, reads, sessions and snapshots, with and without faults. */

import type { NodeId } from "@quorate/kernel";

import type { LogVocabulary } from "../log/ordered-log.ts";
import type { Scenario } from "./scenario.ts";
import { type PendingResponse, NO_FAULTS, encoded, randomFaults, TestCluster } from "./test-cluster.ts";
import { expect } from "./engine.ts";

const THREE: readonly NodeId[] = ["a", "b", "c"];
const FIVE: readonly NodeId[] = ["a", "b", "c", "d", "e"];

/** Writes and reads at random nodes, optionally with faults. */
function traffic<L extends LogVocabulary>(cluster: TestCluster<L>, rounds: number, faults: boolean): void {
  const { random } = cluster.simulation;
  for (let i = 0; i < rounds; i++) {
    const node = cluster.anyNode();
    if (random.chance(1, 3)) cluster.read(node, random.chance(1, 3) ? "lease" : "linearizable");
    else cluster.write(node);
    if (random.chance(1, 40)) cluster.ask(node, { type: "transfer", to: undefined });
    if (faults) cluster.injectFault();
    cluster.run(random.below(80));
  }
}

const calm: Scenario = {
  name: "writes and reads at any node are linearizable",
  seeds: 2,
  play(engine, makeSimulation, seed) {
    const cluster = new TestCluster(engine, makeSimulation, { seed, nodes: THREE });
    cluster.until("a leader is found", engine.recoveryMs, () => cluster.leader !== undefined);
    traffic(cluster, 150, false);
    cluster.checkFinalState();
    const { asked, acknowledged } = cluster.history;
    expect(acknowledged >= asked * 0.95, `without faults, nearly all of ${asked} writes are answered`);
    expect(cluster.history.readCount > 30, "without faults, nearly all reads are answered");
  },
};

const storm: Scenario = {
  name: "crashes, partitions and a bad network violate no invariant",
  seeds: 12,
  play(engine, makeSimulation, seed) {
    const nodes = seed % 2 === 0 ? THREE : FIVE;
    const cluster = new TestCluster(engine, makeSimulation, { seed, nodes, conditions: randomFaults(seed) });
    traffic(cluster, 200, true);
    cluster.checkFinalState();
  },
};

const snapshots: Scenario = {
  name: "snapshots during traffic neither lose nor repeat commands",
  seeds: 10,
  play(engine, makeSimulation, seed) {
    const cluster = new TestCluster(engine, makeSimulation, {
      seed,
      nodes: THREE,
      conditions: randomFaults(seed),
      // Almost no log is kept, so a restarted node needs a snapshot.
      replica: { checkpointBytes: 150 + 100 * (seed % 5), keepBytes: 1 },
    });
    traffic(cluster, 200, true);
    const away = cluster.anyNode();
    if (cluster.simulation.process(away) !== undefined) cluster.simulation.crash(away);
    for (let i = 0; i < 40; i++) {
      cluster.write(cluster.anyNode());
      cluster.run(100);
    }
    cluster.checkFinalState();
  },
};

const slowDisks: Scenario = {
  name: "slow disks delay responses but violate no invariant",
  seeds: 4,
  play(engine, makeSimulation, seed) {
    const conditions = { ...NO_FAULTS, syncMs: [20, [120, 300][seed % 2]!] } as const;
    const cluster = new TestCluster(engine, makeSimulation, { seed, nodes: THREE, conditions });
    traffic(cluster, 120, seed % 4 >= 2);
    cluster.checkFinalState();
  },
};

/** A client with one session. It repeats each command at other nodes until it is answered. */
class RetryingClient<L extends LogVocabulary> {
  readonly results: (readonly [command: string, line: number])[] = [];
  private readonly cluster: TestCluster<L>;
  private readonly name: string;
  private session: string | undefined;
  private sequence = 1;
  private asked: PendingResponse[] = [];
  private askAgainAt = 0;

  constructor(cluster: TestCluster<L>, name: string) {
    this.cluster = cluster;
    this.name = name;
  }

  /** Processes the responses received so far. Sends the current command again if it is still unanswered. */
  go(): void {
    for (const { response } of this.asked) {
      if (response === undefined) continue;
      if (response.type === "opened" && this.session === undefined) this.session = response.session;
      if (response.type === "executed" && this.session !== undefined) {
        this.results.push([`${this.name}${this.sequence++}`, response.result]);
      }
      expect(response.type !== "sessionLost", `the session of ${this.name} exists`);
      // Forget the other attempts of this command. Their responses may still arrive, but have the same content.
      this.asked = [];
      this.askAgainAt = 0;
      break;
    }
    const { now } = this.cluster.simulation;
    if (now < this.askAgainAt) return;
    this.askAgainAt = now + 700;
    this.asked.push(this.ask(this.cluster.anyNode()));
  }

  private ask(node: NodeId): PendingResponse {
    const { session, sequence } = this;
    const timeMs = this.cluster.simulation.now;
    if (session === undefined) return this.cluster.ask(node, { type: "open", timeMs });
    const command = encoded(`${this.name}${sequence}`);
    return this.cluster.ask(node, { type: "execute", command, timeMs, once: { session, sequence } });
  }
}

const sessions: Scenario = {
  name: "a command repeated within its session is executed once",
  seeds: 8,
  play(engine, makeSimulation, seed) {
    const cluster = new TestCluster(engine, makeSimulation, {
      seed,
      nodes: THREE,
      conditions: randomFaults(seed),
      replica: { checkpointBytes: 400, keepBytes: 1 },
    });
    const clients = ["x", "y"].map((name) => new RetryingClient(cluster, name));
    for (let i = 0; i < 250; i++) {
      for (const client of clients) client.go();
      cluster.injectFault();
      cluster.run(cluster.simulation.random.below(80));
    }
    cluster.endFaults();
    cluster.until("every client gets a response", 10 * engine.recoveryMs, () => {
      for (const client of clients) client.go();
      return clients.every(({ results }) => results.length >= 3);
    });
    cluster.run(engine.recoveryMs);
    const journal = cluster.journal(cluster.leader ?? "a");
    expect(new Set(journal).size === journal.length, "no command was executed twice");
    for (const [command, line] of clients.flatMap(({ results }) => results)) {
      expect(journal[line] === command, `${command} is at line ${line}, as in the response`);
    }
  },
};

const sealing: Scenario = {
  name: "a seal ends the log at the same entry on all nodes",
  seeds: 6,
  play(engine, makeSimulation, seed) {
    const cluster = new TestCluster(engine, makeSimulation, {
      seed,
      nodes: THREE,
      conditions: randomFaults(seed),
      replica: { checkpointBytes: 300, keepBytes: 1 },
    });
    traffic(cluster, 60, true);
    cluster.endFaults();
    const data = encoded("onwards");
    cluster.requestUntil({ type: "seal", data }, ({ type, ...rest }) => {
      // The `seal` entry ends the log. The leader rejects requests as `sealed` even before that entry is committed, so
      // a rejection alone proves nothing. Also require that some node has reached the entry.
      const isKnown = cluster.seals.size > 0;
      return type === "sealed" || (isKnown && "reason" in rest && rest.reason === "sealed");
    });
    // The log is sealed even if the leader changes and one node is down.
    traffic(cluster, 30, true);
    cluster.endFaults();
    cluster.until("all nodes reach the end", 10 * engine.recoveryMs, () => {
      return cluster.seals.size === THREE.length;
    });
    expect(new Set(cluster.seals.values()).size === 1, "the log ends at one entry");
    const late = cluster.write("a");
    cluster.until("a late write is answered", engine.recoveryMs, () => late.response !== undefined);
    expect(
      late.response?.type === "rejected" && late.response.reason === "sealed",
      "no command is executed after the end",
    );
    cluster.waitForEqualJournals();
  },
};

export const trafficScenarios: readonly Scenario[] = [calm, storm, snapshots, slowDisks, sessions, sealing];
