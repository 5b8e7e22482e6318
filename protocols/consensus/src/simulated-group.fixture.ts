/**
 * A simulated replication group with the same layers as in production: a `NodeReplica` on a log that can switch
 * engines. The state machine is a `Journal`.
 */

import assert from "node:assert/strict";

import type { Context, NodeId } from "@quorate/kernel";
import { Simulation } from "@quorate/lab";

import type { LogSettings } from "./engine.ts";
import { type EngineName, virtualLog } from "./engines.ts";
import { NodeReplica } from "./replica/node-replica.ts";
import { REPLICA_DEFAULTS } from "./replica/config.ts";
import type { Continuation } from "./replica/fence.ts";
import { Journal } from "./replica/journal.ts";
import type { ReadLevel, ReplicaVocabulary } from "./replica/messages.ts";
import type { VirtualLogVocabulary } from "./virtual-log/messages.ts";

export const ENGINE_NAMES: readonly EngineName[] = ["raft", "paxos", "zab"];

type Vocabulary = ReplicaVocabulary<VirtualLogVocabulary, number>;
type Member = NodeReplica<VirtualLogVocabulary, number>;

export interface Envelope {
  readonly from: NodeId;
  readonly to: NodeId;
  readonly message: Vocabulary["Message"];
}

interface GroupOptions {
  readonly nodes?: readonly NodeId[];
  /** Any seed other than 0 adds slow disks and lost messages, and odd seeds add frequent checkpoints. */
  readonly seed?: number;
  /** The speed of each link. Default: no limit. */
  readonly bytesPerMs?: number;
  /** The range of the links' delays. Default: 1 to 5 ms. */
  readonly latencyMs?: readonly [number, number];
  readonly log?: LogSettings;
  /** Whether members are told when a peer has crashed, as a broken connection would tell them. */
  readonly hints?: boolean;
  /** Creates a member's state machine at each start. */
  readonly createJournal?: () => Journal;
  /** Set for a group that continues from older data. */
  readonly continuation?: Continuation;
  /** How long the constructor runs the group. Default: 3 s, which is enough to elect a leader. */
  readonly settleMs?: number;
}

export class SimulatedGroup {
  readonly simulation: Simulation<Vocabulary, Member>;
  readonly nodes: readonly NodeId[];
  /** The notes of all logs, each as its type followed by its reason if it has one. */
  readonly notes: string[] = [];
  /**
   * Decides whether a message is lost on its way. `isUrgent` says that the message may overtake queued data (kernel
   * K22).
   */
  loses: (from: NodeId, to: NodeId, message: unknown, isUrgent: boolean) => boolean = () => false;
  /** Messages that a member gets just before the next one that is sent to it, whether or not that one is lost. */
  replays: readonly Envelope[] = [];
  private commands = 0;

  constructor(engine: EngineName, options: GroupOptions = {}) {
    const { nodes = ["a", "b", "c"], seed = 0, bytesPerMs = 0, latencyMs = [1, 5], log = {} } = options;
    const { createJournal = () => new Journal(), continuation, settleMs = 3000 } = options;
    this.nodes = nodes;
    const config = { ...REPLICA_DEFAULTS, ...(seed % 2 === 1 && { checkpointBytes: 500 }) };
    const loses: SimulatedGroup["loses"] = (...all) => this.loses(...all);
    const takeReplays = (node: NodeId): readonly Envelope[] => {
      const taken = this.replays.filter(({ to }) => to === node);
      this.replays = this.replays.filter(({ to }) => to !== node);
      return taken;
    };
    class LossyMember extends NodeReplica<VirtualLogVocabulary, number> {
      override onMessage(ctx: Context<Vocabulary>, from: NodeId, m: Vocabulary["Message"]): void {
        for (const replay of takeReplays(ctx.self)) super.onMessage(ctx, replay.from, replay.message);
        if (!loses(from, ctx.self, m, this.urgent(m) === m)) super.onMessage(ctx, from, m);
      }
    }
    this.simulation = new Simulation<Vocabulary, Member>({
      seed,
      nodes,
      bytesPerMs,
      create: () => {
        const member = new LossyMember(virtualLog(engine, { voters: nodes }, log), createJournal(), config);
        if (continuation !== undefined) member.continueAs(continuation);
        return member;
      },
      latencyMs,
      hints: options.hints === true,
      lossPermille: seed === 0 ? 0 : 10,
      syncMs: [1, seed === 0 ? 2 : 40],
      tornWrites: seed % 3 === 1,
      onNote: (_node, note) => {
        if (note.type !== "log") return;
        const { type } = note.note;
        this.notes.push("reason" in note.note ? `${type} ${String(note.note.reason)}` : type);
      },
    });
    this.simulation.runFor(settleMs);
    this.notes.length = 0;
  }

  at(node: NodeId): Member {
    return this.simulation.process(node) ?? assert.fail(`${node} is down`);
  }

  get leader(): NodeId {
    const leader = this.nodes.find((node) => this.simulation.process(node)?.log.role === "leader");
    return leader ?? assert.fail("there is no leader");
  }

  /** Submits a new command of at least `bytes`. The result shows later whether it was executed. */
  write(node: NodeId, bytes: number = 0): { readonly isExecuted: boolean } {
    const result = { isExecuted: false };
    const command = new TextEncoder().encode(`w${++this.commands}`.padEnd(bytes));
    const request = { type: "execute", command, timeMs: 0, once: undefined } as const;
    this.simulation.request(node, request, ({ type }) => (result.isExecuted = type === "executed"));
    return result;
  }

  /** Begins a read. Once it is answered, the result has the length of the journal that it has seen. */
  read(
    node: NodeId,
    level: ReadLevel,
    onRead?: (journal: readonly string[]) => void,
  ): { readonly length: number | undefined } {
    const result: { length: number | undefined } = { length: undefined };
    this.simulation.request(node, { type: "read", level }, ({ type }) => {
      if (type !== "readable") return;
      const { commands } = this.at(node).machine as Journal; // Every member's state machine is a `Journal`.
      result.length = commands.length;
      onRead?.(commands);
    });
    return result;
  }
}
