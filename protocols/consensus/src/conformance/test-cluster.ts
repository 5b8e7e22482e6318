/**
 * A cluster of replicas on one engine, with clients and faults. After each step, the invariants of its node are
 * checked.
 */

import type { NodeId } from "@quorate/kernel";

import type { Configuration } from "../log/entry.ts";
import { initialConfiguration } from "../membership/changes.ts";
import type { LogVocabulary, OrderedLog } from "../log/ordered-log.ts";
import { voters } from "../membership/quorum.ts";
import { REPLICA_DEFAULTS, type ReplicaConfig } from "../replica/config.ts";
import { Journal } from "../replica/journal.ts";
import { Replica } from "../replica/replica.ts";
import type { Once, ReplicaRequest, ReplicaResponse } from "../replica/messages.ts";
import { ClientHistory } from "./client-history.ts";
import {
  type InvariantCheck,
  type Conditions,
  type Engine,
  expect,
  type MakeSimulation,
  type SimulatedCluster,
} from "./engine.ts";

export const NO_FAULTS: Conditions = {
  latencyMs: [1, 5],
  lossPermille: 0,
  duplicatePermille: 0,
  syncMs: [1, 2],
  lostCheckpointPermille: 0,
  hints: true,
};

/**
 * Picks the faults for a seed. Different seeds get different mixes, because one kind of fault can hide the bugs that
 * another would reveal.
 */
export function randomFaults(seed: number): Conditions {
  return {
    latencyMs: [1, [5, 40, 300][seed % 3]!],
    lossPermille: [0, 20, 150][(seed >> 1) % 3]!,
    duplicatePermille: [0, 50][(seed >> 2) % 2]!,
    syncMs: [1, [2, 60][(seed >> 3) % 2]!],
    lostCheckpointPermille: seed % 4 === 0 ? 300 : 0,
    hints: seed % 2 === 1,
  };
}

export interface Setting {
  readonly seed: number;
  readonly nodes: readonly NodeId[];
  /** The initial members of the cluster. The other nodes may be added later. Default: all nodes. */
  readonly founders?: readonly NodeId[];
  readonly conditions?: Conditions;
  readonly replica?: Partial<ReplicaConfig>;
}

/** The response to a request, once there is one. */
export interface PendingResponse {
  response: ReplicaResponse<number> | undefined;
}

export class TestCluster<L extends LogVocabulary> {
  readonly nodes: readonly NodeId[];
  readonly simulation: SimulatedCluster<L>;
  readonly history: ClientHistory = new ClientHistory();
  readonly recoveryMs: number;
  /** For each node whose log has ended, the content of the final `seal` entry. */
  readonly seals: Map<NodeId, string> = new Map();
  private readonly checker: InvariantCheck<L>;
  /** Nodes that took a step since the invariants were last checked. */
  private stepped: NodeId[] = [];
  /** The highest commit index seen on any node so far (`at`), and the configuration that the node had then. */
  private seen: { readonly at: number; readonly configuration: Configuration };
  private commands = 0;

  constructor(engine: Engine<L>, makeSimulation: MakeSimulation<L>, setting: Setting) {
    const { seed, nodes, founders = nodes, conditions = NO_FAULTS, replica = {} } = setting;
    this.nodes = nodes;
    this.seen = { at: 0, configuration: initialConfiguration({ voters: founders }) };
    this.checker = engine.checker();
    this.recoveryMs = engine.recoveryMs;
    const config = { ...REPLICA_DEFAULTS, ...replica };
    this.simulation = makeSimulation({
      ...conditions,
      seed,
      nodes,
      freeze: true,
      create: (id) => {
        const founding = { voters: founders.includes(id) ? founders : [] };
        return new Replica(engine.create(id, founding), new Journal(), config);
      },
      observer: {
        output: (node, output) => {
          if (output.type !== "sealed") return;
          this.seals.set(node, `${output.index}:${String.fromCharCode(...output.data)}`);
        },
        stepped: (node) => this.stepped.push(node),
      },
    });
  }

  // Time.

  /** Runs for some time, and checks the invariants after each step. */
  run(durationMs: number): void {
    const until = this.simulation.now + durationMs;
    while (this.simulation.now < until && this.simulation.step()) this.watch();
  }

  /** Runs until `done` returns true. @throws Violation after `limitMs`. */
  until(what: string, limitMs: number, done: () => boolean): void {
    const until = this.simulation.now + limitMs;
    while (!done()) {
      expect(this.simulation.now < until && this.simulation.step(), `${what} within ${limitMs} ms`);
      this.watch();
    }
  }

  private watch(): void {
    if (this.stepped.length === 0) return;
    const up: (readonly [NodeId, OrderedLog<L>])[] = [];
    for (const id of this.stepped) {
      const process = this.simulation.process(id);
      if (process !== undefined) up.push([id, process.log]);
    }
    this.stepped = [];
    const broken = this.checker.check(up);
    expect(broken === undefined, broken ?? "");
  }

  // Nodes.

  get up(): readonly NodeId[] {
    return this.nodes.filter((id) => this.simulation.process(id) !== undefined);
  }

  /** The running node that has the leader role in the highest term, if any. */
  get leader(): NodeId | undefined {
    const leading = this.up.filter((id) => this.simulation.process(id)!.log.role === "leader");
    const newest = (a: NodeId, b: NodeId) =>
      this.simulation.process(b)!.log.term - this.simulation.process(a)!.log.term;
    return leading.toSorted(newest)[0];
  }

  journal(id: NodeId): readonly string[] {
    const replica = this.simulation.process(id);
    expect(replica !== undefined, `${id} is up`);
    // All replicas of the suite have a journal.
    return (replica.machine as Journal).commands;
  }

  /** The configuration of the most advanced node. */
  get configuration(): Configuration {
    const logs = this.up.map((id) => this.simulation.process(id)!.log);
    for (const { commitIndex, configuration } of logs) {
      if (configuration.voters.length === 0 || commitIndex < this.seen.at) continue;
      this.seen = { at: commitIndex, configuration };
    }
    return this.seen.configuration;
  }

  anyNode(among: readonly NodeId[] = this.nodes): NodeId {
    return among[this.simulation.random.below(among.length)]!;
  }

  // Clients.

  ask(node: NodeId, request: ReplicaRequest): PendingResponse {
    const asked: PendingResponse = { response: undefined };
    if (this.simulation.process(node) === undefined) return asked;
    this.simulation.request(node, request, (response) => {
      expect(asked.response === undefined, "a request is answered once");
      asked.response = response;
    });
    return asked;
  }

  /** Sends a request to the leader repeatedly until `accepted` returns true. */
  requestUntil(request: ReplicaRequest, accepted: (response: ReplicaResponse<number>) => boolean): void {
    let asked: PendingResponse | undefined;
    let retryAt = 0;
    this.until(`${request.type} succeeds`, 10 * this.recoveryMs, () => {
      if (asked?.response !== undefined && accepted(asked.response)) return true;
      if (this.simulation.now < retryAt || this.leader === undefined) return false;
      retryAt = this.simulation.now + 500;
      if (asked === undefined || asked.response !== undefined || this.simulation.random.chance(1, 4)) {
        asked = this.ask(this.leader, request);
      }
      return false;
    });
  }

  /** Writes a new line at `node`. */
  write(node: NodeId, once?: Once): PendingResponse {
    return this.execute(node, `w${++this.commands}`, once);
  }

  private execute(node: NodeId, text: string, once: Once | undefined): PendingResponse {
    const write = this.history.begin(text);
    const command = encoded(text);
    const asked: PendingResponse = { response: undefined };
    if (this.simulation.process(node) === undefined) return asked;
    const request = { type: "execute", command, timeMs: this.simulation.now, once } as const;
    this.simulation.request(node, request, (response) => {
      asked.response = response;
      if (response.type === "executed") this.history.executed(write, response.result);
      if (response.type === "rejected" && response.definite) this.history.refused(write);
    });
    return asked;
  }

  read(node: NodeId, level: "linearizable" | "lease"): void {
    if (this.simulation.process(node) === undefined) return;
    const call = this.history.ask();
    this.simulation.request(node, { type: "read", level }, (response) => {
      if (response.type === "readable") this.history.answered(call, this.journal(node).length);
    });
  }

  // Faults.

  /** Starts or ends a random fault. */
  injectFault(): void {
    const { simulation } = this;
    const { random } = simulation;
    const node = this.anyNode();
    if (simulation.process(node) === undefined) {
      if (random.chance(1, 3)) simulation.start(node);
    } else if (random.chance(1, 25)) simulation.crash(node);
    if (random.chance(1, 30)) this.partition(this.nodes.filter(() => random.chance(1, 2)));
    if (random.chance(1, 60)) simulation.sever(node, this.anyNode());
    if (random.chance(1, 15)) simulation.heal();
  }

  /** Isolates `side` from all other nodes. */
  partition(side: readonly NodeId[]): void {
    for (const a of this.nodes) {
      for (const b of this.nodes) if (side.includes(a) !== side.includes(b)) this.simulation.sever(a, b);
    }
  }

  /** Ends all faults: all nodes run and are connected. */
  endFaults(): void {
    this.simulation.heal();
    for (const id of this.nodes) if (this.simulation.process(id) === undefined) this.simulation.start(id);
  }

  // Final checks.

  /**
   * Heals all faults. Then checks that new writes succeed at every voter, that all members have the same journal, and
   * that all responses to clients were correct.
   */
  checkFinalState(): void {
    this.endFaults();
    const pending = voters(this.settledConfiguration()).map((id) => [id, this.write(id)] as const);
    for (const [id, asked] of pending) {
      this.until(`a write at ${id} is executed`, 4 * this.recoveryMs, () => {
        return asked.response !== undefined;
      });
      expect(asked.response?.type === "executed", `a write at ${id} gave ${asked.response?.type}`);
    }
    this.waitForEqualJournals();
  }

  /** Waits until all members have the same journal, and compares it with the responses to clients. */
  waitForEqualJournals(): void {
    const { voters: voting, learners } = this.settledConfiguration();
    const everyone = [...voting, ...learners];
    let differedAt = this.simulation.now;
    // Commands may still be in flight, so require the journals to stay equal for a while.
    this.until("all members have the same journal", 8 * this.recoveryMs, () => {
      const [first, ...others] = everyone.map((id) => this.journal(id).length);
      if (others.some((other) => other !== first)) differedAt = this.simulation.now;
      return this.simulation.now - differedAt > this.recoveryMs;
    });
    const [first, ...others] = everyone.map((id) => this.journal(id).join(" "));
    for (const other of others) expect(other === first, "all journals are equal");
    this.history.check(this.journal(everyone[0]!));
  }

  /** The leader's configuration, once it is committed and not joint. */
  private settledConfiguration(): Configuration {
    let settled: Configuration | undefined;
    // Let the cluster run first, because the leader may still have a membership change queued.
    this.run(this.recoveryMs);
    this.until("there is a leader, and no change is in progress", 6 * this.recoveryMs, () => {
      const log = this.leader === undefined ? undefined : this.simulation.process(this.leader)?.log;
      if (log === undefined || log.configurationIndex > log.commitIndex) return false;
      settled = log.configuration;
      return settled.outgoing.length === 0 && settled.voters.includes(this.leader!);
    });
    return settled!;
  }
}

/** Converts ASCII text to bytes. */
export function encoded(text: string): Uint8Array {
  return Uint8Array.from(text, (character) => character.charCodeAt(0));
}
