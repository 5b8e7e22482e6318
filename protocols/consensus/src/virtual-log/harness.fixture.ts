/** Test clusters with logs that switch engines. */

import { InvariantChecker, type NodeId } from "@quorate/kernel";
import { Simulation } from "@quorate/lab";

import { type Setting, TestCluster } from "../conformance/test-cluster.ts";
import {
  type InvariantCheck,
  type Engine,
  expect,
  type MakeSimulation,
  type SimulatedCluster,
} from "../conformance/engine.ts";
import type { InitialMembers } from "../membership/changes.ts";
import type { LogVocabulary, OrderedLog } from "../log/ordered-log.ts";
import { paxosInvariants } from "../paxos/multi/invariants.ts";
import { multiPaxosDefaults } from "../paxos/multi/config.ts";
import { MultiPaxos } from "../paxos/multi/multi-paxos.ts";
import { raftInvariants } from "../raft/invariants.ts";
import { leaderDefaults } from "../leader/settings.ts";
import { Raft } from "../raft/raft.ts";
import type { Replica } from "../replica/replica.ts";
import type { ReplicaVocabulary } from "../replica/messages.ts";
import { zabInvariants } from "../zab/invariants.ts";
import { zabDefaults } from "../zab/config.ts";
import { Zab } from "../zab/zab.ts";
import { VirtualLog } from "./virtual-log.ts";
import { writeMove } from "./move.ts";
import type { VirtualLogConfig, VirtualLogVocabulary, LogletFactory } from "./messages.ts";

const makers: Readonly<Record<string, LogletFactory>> = Object.freeze({
  raft: { create: (initial: InitialMembers) => new Raft(leaderDefaults(initial)) },
  paxos: { create: (initial: InitialMembers) => new MultiPaxos(multiPaxosDefaults(initial)) },
  zab: { create: (initial: InitialMembers) => new Zab(zabDefaults(initial)), repeatsVotes: true },
});

/** Factories for the three engines with lease reads enabled. */
const leasing: typeof makers = Object.freeze({
  raft: { create: (initial: InitialMembers) => new Raft({ ...leaderDefaults(initial), leaseReads: true }) },
  paxos: { create: (initial: InitialMembers) => new MultiPaxos({ ...multiPaxosDefaults(initial), leaseReads: true }) },
  zab: {
    create: (initial: InitialMembers) => new Zab({ ...zabDefaults(initial), leaseReads: true }),
    repeatsVotes: true,
  },
});

/** Invariants of each engine. */
const checkerOf: Readonly<Record<string, () => InvariantCheck<LogVocabulary>>> = {
  raft: () => new InvariantChecker(raftInvariants()),
  paxos: () => new InvariantChecker(paxosInvariants()),
  zab: () => new InvariantChecker(zabInvariants()),
};

export const ENGINE_NAMES: readonly string[] = Object.keys(makers);

/** Checks the engines' invariants. Each engine switch starts a new log (a generation), which gets its own checker. */
class VirtualLogInvariants implements InvariantCheck<VirtualLogVocabulary> {
  private readonly checker: Map<number, InvariantCheck<LogVocabulary>> = new Map();

  check(nodes: readonly (readonly [NodeId, OrderedLog<VirtualLogVocabulary>])[]): string | undefined {
    const logs = new Map<number, (readonly [NodeId, OrderedLog<LogVocabulary>])[]>();
    for (const [id, log] of nodes) {
      // All logs of this cluster are virtual logs.
      for (const { generation, log: inner } of (log as VirtualLog).logs) {
        const { number, engine } = generation;
        const of = logs.get(number);
        if (of === undefined) logs.set(number, [[id, inner]]);
        else of.push([id, inner]);
        if (!this.checker.has(number)) this.checker.set(number, checkerOf[engine]!());
      }
    }
    for (const [number, of] of logs) {
      const broken = this.checker.get(number)!.check(of);
      if (broken !== undefined) return `generation ${number}: ${broken}`;
    }
    return undefined;
  }
}

type Kind = new (config: VirtualLogConfig) => VirtualLog;

export function virtualLogs(engine: string, Log: Kind = VirtualLog, leaseReads = false): Engine<VirtualLogVocabulary> {
  return {
    name: `a virtual log that begins on ${engine}`,
    create: (_id, initial) => {
      const [firstCandidate] = initial.voters;
      return new Log({ engines: leaseReads ? leasing : makers, engine, initial, firstCandidate });
    },
    checker: () => new VirtualLogInvariants(),
    recoveryMs: 10_000,
    needsLinks: engine === "paxos" ? "star" : "clique",
  };
}

export const simulate: MakeSimulation<VirtualLogVocabulary> = (options): SimulatedCluster<VirtualLogVocabulary> =>
  new Simulation<ReplicaVocabulary<VirtualLogVocabulary, number>, Replica<VirtualLogVocabulary, number>>(options);

interface MovingOptions {
  readonly Log?: Kind;
  readonly between?: readonly string[];
  readonly leaseReads?: boolean;
}

/** A test cluster that switches between some engines. */
export class MovingCluster extends TestCluster<VirtualLogVocabulary> {
  private readonly between: readonly string[];

  constructor(first: string, setting: Setting, { Log, between = ENGINE_NAMES, leaseReads }: MovingOptions = {}) {
    super(virtualLogs(first, Log, leaseReads), simulate, setting);
    this.between = between;
  }

  virtualLog(node: NodeId): VirtualLog | undefined {
    // All processes of this cluster have virtual logs.
    return this.simulation.process(node)?.log as VirtualLog | undefined;
  }

  /** The highest generation number on any running node. The number increases with each engine switch. */
  get newest(): number {
    return Math.max(...this.up.map((node) => this.virtualLog(node)!.generation.number));
  }

  /** Requests a switch to another engine, at a node that may not be the leader. */
  move(node: NodeId = this.leader ?? this.anyNode()): void {
    const virtualLog = this.virtualLog(node);
    if (virtualLog === undefined) return;
    const { number: from, engine } = virtualLog.generation;
    const others = this.between.filter((each) => each !== engine);
    const to = others[this.simulation.random.below(others.length)]!;
    this.ask(node, { type: "seal", data: writeMove({ from, to }) });
  }

  /** Requests a switch until it succeeds. */
  moveSurely(): void {
    const before = this.newest;
    let retryAt = 0;
    this.until("a move is made", 10 * this.recoveryMs, () => {
      if (this.newest > before) return true;
      if (this.simulation.now >= retryAt) {
        retryAt = this.simulation.now + 500;
        this.move();
      }
      return false;
    });
  }

  /**
   * Waits until every node has switched to the log of generation `number`, and has dropped the earlier engines' logs.
   */
  allIn(number: number): void {
    const all = (holds: (virtualLog: VirtualLog) => boolean) =>
      this.nodes.every((node) => {
        const virtualLog = this.virtualLog(node);
        return virtualLog !== undefined && holds(virtualLog);
      });
    this.until(`all nodes are in generation ${number}`, 10 * this.recoveryMs, () => {
      return all(({ generation }) => generation.number === number);
    });
    this.until("the earlier generations are retired", 10 * this.recoveryMs, () => {
      return all(({ logs }) => logs.length === 1);
    });
    const engines = new Set(this.nodes.map((node) => this.virtualLog(node)!.generation.engine));
    expect(engines.size === 1, `all nodes are on one engine, not on ${[...engines].join(", ")}`);
  }
}
