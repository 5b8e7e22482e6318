/**
 * Random runs of a group whose followers count quorums. Clients write and read at every member, and each answer is
 * followed at once by reads at the others. Meanwhile links break in one direction, disks stall, the leader is paused
 * and cut off, and members change.
 */

import { type Context, type NodeId, Random, utf8 } from "@quorate/kernel";
import { Simulation } from "@quorate/lab";

import { type EngineName, virtualLog } from "../engines.ts";
import type { VirtualLogVocabulary } from "../virtual-log/messages.ts";
import { writeMove } from "../virtual-log/move.ts";
import { REPLICA_DEFAULTS } from "./config.ts";
import { Journal } from "./journal.ts";
import type { ReplicaRequest, ReplicaVocabulary } from "./messages.ts";
import { NodeReplica } from "./node-replica.ts";

type Vocabulary = ReplicaVocabulary<VirtualLogVocabulary, number>;
export type Member = NodeReplica<VirtualLogVocabulary, number>;
export const Member: typeof NodeReplica<VirtualLogVocabulary, number> = NodeReplica;

const NEW_MESSAGES: ReadonlySet<string> = new Set(["synced", "syncWanted", "vouchRequest", "vouch", "busy"]);
const LEARNER = "learner";
const PHASES = 25;
const FAULTS = [
  "mute",
  "deafen",
  "stall",
  "crash",
  "isolate",
  "depose",
  "loseUnsynced",
  "leaveView",
  "operate",
] as const;

export interface RunOptions {
  readonly engine: EngineName;
  readonly seed: number;
  readonly voters: number;
  /** The class of the members, which may have a planted bug. */
  readonly Member?: typeof Member;
  /** The only kind of fault to inject, one at a time. */
  readonly only?: (typeof FAULTS)[number];
  /** Whether the first member runs a release in which no follower counts. */
  readonly hasOldMember?: boolean;
  /** Planted bug: members lose their disks, and return under the ids of those disks. */
  readonly reusesDiskIds?: boolean;
}

export interface Outcome {
  /** The first violation. It begins with `stale read`, `lost write`, `hangs` or `stops`. */
  readonly problem: string | undefined;
  /** How many commands a follower has answered before its leader knew that they were committed. */
  readonly early: number;
}

export function runGroup(options: RunOptions): Outcome {
  const run = new Run(options);
  try {
    run.play();
  } catch (error) {
    run.problem ??= `stops: ${String(error)}`;
  }
  return { problem: run.problem, early: run.early };
}

class Run {
  problem: string | undefined;
  early = 0;
  private readonly options: RunOptions;
  private readonly random: Random;
  private readonly nodes: readonly NodeId[];
  private readonly simulation: Simulation<Vocabulary, Member>;
  /** The commands that clients have seen, by their position in the journal. */
  private readonly seen: string[] = [];
  private commands = 0;
  /** How many answers have arrived that no read has followed yet. */
  private fresh = 0;
  /** The members whose reads are not answered yet, by the number of the read. */
  private readonly reading = new Map<number, NodeId>();
  private reads = 0;
  /** Functions that end the present faults. */
  private faults: (() => void)[] = [];

  constructor(options: RunOptions) {
    const { engine, seed, hasOldMember = false } = options;
    const voters = Array.from({ length: options.voters }, (_, i) => `n${i + 1}`);
    this.options = options;
    this.random = new Random(seed);
    this.nodes = [...voters, LEARNER];
    const old = hasOldMember ? "n1" : undefined;
    class MixedMember extends (options.Member ?? Member) {
      override onMessage(ctx: Context<Vocabulary>, from: NodeId, m: Vocabulary["Message"]): void {
        if (ctx.self === old && NEW_MESSAGES.has(m.type)) throw new Error(`the old member has got ${m.type}`);
        const isUnmarked = m.type === "report" && (from === old || ctx.self === old);
        super.onMessage(ctx, from, isUnmarked ? { ...m, countsQuorums: false } : m);
      }
    }
    const config = { ...REPLICA_DEFAULTS, ...(seed % 4 === 0 && { checkpointBytes: 2000, keepBytes: 500 }) };
    const log = { electionMs: 150, heartbeatMs: 50 };
    this.simulation = new Simulation<Vocabulary, Member>({
      seed,
      nodes: this.nodes,
      create: () => new MixedMember(virtualLog(engine, { voters, learners: [LEARNER] }, log), new Journal(), config),
      latencyMs: [1, this.pick([2, 10, 40])],
      latencyShape: "exponential",
      linkSpreadMs: this.pick([0, 20]),
      lossPermille: this.pick([0, 10, 50]),
      duplicatePermille: 10,
      syncMs: [0, this.pick([1, 10])],
      tornWrites: seed % 3 === 0,
      hints: true,
      acceptsOldCopies: options.reusesDiskIds === true,
    });
  }

  play(): void {
    const { simulation, random } = this;
    for (let phase = 0; phase < PHASES && this.problem === undefined; phase++) {
      this.serve(this.pick([30, 100, 400]));
      const isMixed = this.options.only === undefined;
      for (const end of this.faults.splice(0)) {
        if (isMixed && random.chance(1, 3)) this.faults.push(end);
        else end();
      }
      for (let count = random.below(isMixed ? 4 : 2); count > 0; count--) this.injectFault();
    }
    for (const end of this.faults.splice(0)) end();
    if (this.problem !== undefined) return;
    // No command follows, so a read must not depend on one.
    for (let waited = 0; waited < 30_000 && this.reading.size > 0; waited += 100) simulation.runFor(100);
    if (this.reading.size > 0) this.problem ??= `hangs: a read at ${this.reading.values().next().value}`;
  }

  private pick<T>(values: readonly T[]): T {
    return values[this.random.below(values.length)]!;
  }

  private get leader(): NodeId | undefined {
    const logOf = (node: NodeId): Member["log"] | undefined => this.simulation.process(node)?.log;
    const leaders = this.nodes.filter((node) => logOf(node)?.role === "leader");
    return leaders.toSorted((a, b) => logOf(b)!.term - logOf(a)!.term)[0];
  }

  private injectFault(): void {
    const { simulation, random, faults, nodes } = this;
    const leader = this.leader ?? this.pick(nodes);
    const node = random.chance(1, 2) ? leader : this.pick(nodes);
    const other = this.pick(nodes.filter((each) => each !== node));
    switch (this.options.only ?? this.pick(FAULTS)) {
      case "mute":
        return this.sever([node], [other]);
      case "deafen":
        return this.sever([other], [node]);
      case "stall":
        simulation.stall(node);
        return void faults.push(() => simulation.release(node));
      case "crash":
        this.crash(node);
        return void faults.push(() => simulation.isUp(node) || simulation.start(node));
      case "isolate":
        this.sever([node], nodes);
        return this.sever(nodes, [node]);
      case "depose":
        return this.depose(leader, random.chance(1, 2) ? LEARNER : other);
      case "loseUnsynced":
        return this.loseUnsynced(leader, other);
      case "leaveView":
        return this.leaveView(leader, other);
      case "operate":
        return this.ask(leader, this.pick<ReplicaRequest>([{ type: "transfer", to: undefined }, this.move(leader)]));
    }
  }

  private move(leader: NodeId): ReplicaRequest {
    if (this.random.chance(3, 4)) return this.change();
    const from = (this.simulation.process(leader)?.log as ReturnType<typeof virtualLog> | undefined)?.generation.number;
    return { type: "seal", data: writeMove({ from: from ?? 1, to: this.pick(["raft", "paxos", "zab"]) }) };
  }

  /** A change of members, which may be refused. Most leave the voters as they are. */
  private change(): ReplicaRequest {
    const type = this.pick(["describe", "describe", "promote", "demote"] as const);
    const change = type === "describe" ? { type, node: LEARNER, priority: 1 } : { type, node: LEARNER };
    return { type: "reconfigure", changes: [change], basedOn: undefined };
  }

  private sever(senders: readonly NodeId[], receivers: readonly NodeId[]): void {
    const links = senders.flatMap((from) => receivers.filter((to) => to !== from).map((to) => [from, to] as const));
    for (const [from, to] of links) this.simulation.sever(from, to);
    this.faults.push(() => links.forEach(([from, to]) => this.simulation.mend(from, to)));
  }

  private crash(node: NodeId): void {
    if (this.simulation.isUp(node)) this.simulation.crash(node);
    for (const [read, at] of this.reading) if (at === node) this.reading.delete(read);
  }

  /** Crashes a leader whose disk has stalled, and cuts off the only member that has got its last entries. */
  private loseUnsynced(leader: NodeId, holder: NodeId): void {
    const { simulation, nodes } = this;
    simulation.stall(leader);
    this.sever(
      [leader],
      nodes.filter((node) => node !== holder),
    );
    const reopen = this.faults.pop()!;
    this.serve(60);
    reopen();
    this.crash(leader);
    simulation.release(leader);
    simulation.start(leader);
    this.sever([holder], nodes);
  }

  /** Begins a change of members right after a write at a follower whose acknowledgements are lost. */
  private leaveView(leader: NodeId, follower: NodeId): void {
    const { simulation, nodes } = this;
    this.sever(
      [leader],
      nodes.filter((node) => node !== follower),
    );
    const reopen = this.faults.pop()!;
    this.write(follower);
    simulation.runFor(1);
    this.sever([follower], [leader]);
    for (let waited = 0; waited < 60 && this.fresh === 0; waited++) simulation.runFor(1);
    reopen();
    this.ask(leader, this.change());
    this.read(leader);
  }

  /** Pauses the leader until the others have gone on without it. It then reaches only `companion`. */
  private depose(leader: NodeId, companion: NodeId): void {
    const { simulation } = this;
    const side = [leader, companion];
    const rest = this.nodes.filter((node) => !side.includes(node));
    const cutOff = (): void => {
      this.sever(side, rest);
      this.sever(rest, side);
    };
    const isWiped = this.options.reusesDiskIds === true && companion !== leader;
    if (!isWiped) cutOff();
    this.sever(this.nodes, [leader]);
    const reopen = this.faults.pop()!;
    simulation.pause(leader);
    simulation.pause(isWiped ? leader : companion);
    this.serve(400);
    reopen();
    cutOff();
    if (isWiped) {
      this.crash(companion);
      simulation.wipe(companion);
      simulation.start(companion);
    }
    for (const node of side) simulation.resume(node);
  }

  /** Lets the clients work for a while. */
  private serve(ms: number): void {
    const { simulation, random, nodes } = this;
    for (let left = ms; left > 0 && this.problem === undefined; left--) {
      if (random.chance(1, 12)) this.write(this.pick(nodes));
      if (random.chance(1, 12)) this.read(this.pick(nodes));
      simulation.runFor(1);
      if (this.fresh === 0) continue;
      this.fresh = 0;
      for (const node of nodes) if (random.chance(1, 2)) this.read(node);
    }
  }

  private ask(node: NodeId, request: ReplicaRequest): void {
    if (this.simulation.isUp(node)) this.simulation.request(node, request);
  }

  private write(node: NodeId): void {
    const { simulation } = this;
    if (!simulation.isUp(node)) return;
    const command = `w${++this.commands}`;
    simulation.request(node, { type: "execute", command: utf8(command), timeMs: 0, once: undefined }, (response) => {
      if (response.type !== "executed") return;
      this.fresh++;
      this.see(node, response.result, command);
      const { leader, commitIndex } = simulation.process(node)!.log;
      if (commitIndex > (simulation.process(leader ?? node)?.log.commitIndex ?? Infinity)) this.early++;
    });
  }

  private read(node: NodeId): void {
    const { simulation } = this;
    if (!simulation.isUp(node)) return;
    const [read, before] = [++this.reads, this.seen.length];
    this.reading.set(read, node);
    simulation.request(node, { type: "read", level: "linearizable" }, ({ type }) => {
      this.reading.delete(read);
      if (type !== "readable") return;
      const journal = simulation.process(node)!.machine as Journal; // Every member's machine is a `Journal`.
      const { length } = journal;
      if (length < before) this.problem ??= `stale read: ${node} shows ${length} commands after ${before} were seen`;
      for (let at = Math.max(0, length - 20); at < length; at++) this.see(node, at, journal.at(at)!);
    });
  }

  private see(node: NodeId, at: number, command: string): void {
    const first = (this.seen[at] ??= command);
    if (first !== command) this.problem ??= `lost write: ${node} has ${command} at ${at}, where ${first} was seen`;
  }
}
