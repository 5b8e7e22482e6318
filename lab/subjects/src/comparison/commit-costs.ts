/**
 * Counts the messages, writes and delays of one transaction in the same way as the papers on commit protocols. In
 * particular, a disk write counts only if it is forced, meaning that a message or the response waits for it.
 */

import type { CommitNode, CommitVocabulary, Vote } from "@quorate/commit";
import type { Context, NodeId, Process } from "@quorate/kernel";
import { ForwardingContext, Simulation } from "@quorate/lab";

export const COORDINATOR = "c";

export interface Costs {
  readonly messages: number;
  /** Number of forced writes on all nodes. One write may contain several records. */
  readonly writes: number;
  readonly writesOfCoordinator: number;
  /** Number of message delays until the client and all participants have the outcome. */
  readonly delays: number;
}

type Ctx = Context<CommitVocabulary>;
type Message = CommitVocabulary["Message"];

class Counter {
  messages = 0;
  readonly writes: NodeId[] = [];
  /**
   * The nodes that have written log records which are not counted yet. A write only counts once a message or a response
   * has to wait for it.
   */
  readonly dirty: Set<NodeId> = new Set();
}

class CountingContext extends ForwardingContext<CommitVocabulary> {
  private readonly counter: Counter;

  constructor(ctx: Ctx, counter: Counter) {
    super(ctx);
    this.counter = counter;
  }

  override persist(record: CommitVocabulary["Record"]): number {
    this.counter.dirty.add(this.self);
    return super.persist(record);
  }

  override send(to: NodeId, message: Message): void {
    this.force();
    this.counter.messages++;
    super.send(to, message);
  }

  override sendEagerly(to: NodeId, message: Message): void {
    this.counter.messages++;
    super.sendEagerly(to, message);
  }

  override reply(id: number, response: CommitVocabulary["Response"]): void {
    if (response.type === "outcome") this.force();
    super.reply(id, response);
  }

  private force(): void {
    if (this.counter.dirty.delete(this.self)) this.counter.writes.push(this.self);
  }
}

/** Wraps a commit protocol, and gives it contexts that count its messages and writes. */
class Counted implements Process<CommitVocabulary> {
  private readonly part: CommitNode;
  private readonly counter: Counter;

  constructor(part: CommitNode, counter: Counter) {
    this.part = part;
    this.counter = counter;
  }

  onStart(ctx: Ctx): void {
    this.part.onStart(ctx);
  }

  onMessage(ctx: Ctx, from: NodeId, message: Message): void {
    this.part.onMessage(new CountingContext(ctx, this.counter), from, message);
  }

  onTimer(ctx: Ctx, timer: CommitVocabulary["Timer"]): void {
    this.part.onTimer(new CountingContext(ctx, this.counter), timer);
  }

  onRequest(ctx: Ctx, id: number, request: CommitVocabulary["Request"]): void {
    this.part.onRequest(new CountingContext(ctx, this.counter), id, request);
  }
}

/**
 * One transaction to measure: how to create a node, each participant's vote, and any further nodes such as acceptors.
 */
export interface Case {
  readonly create: () => CommitNode;
  readonly votes: readonly Vote[];
  readonly others?: readonly NodeId[];
}

/**
 * Runs one transaction and returns its costs. A message takes a millisecond and a write no time, so the elapsed time
 * counts message delays.
 */
export function costsOf({ create, votes, others = [] }: Case): Costs {
  const counter = new Counter();
  const participants = votes.map((_, i) => `p${i + 1}`);
  let last = 0;
  const simulation: Simulation<CommitVocabulary, Counted> = new Simulation({
    seed: 1,
    nodes: [COORDINATOR, ...participants, ...others],
    create: () => new Counted(create(), counter),
    onOutput(node, { type, tx }) {
      if (type === "settle") last = simulation.now;
      const vote = votes[participants.indexOf(node)]!;
      const answer = type === "prepare" ? ({ type: "vote", tx, vote } as const) : ({ type: "applied", tx } as const);
      simulation.request(node, answer);
    },
  });
  simulation.runFor(10);
  const begun = simulation.now;
  simulation.request(COORDINATOR, { type: "begin" }, (response) => {
    if (response.type !== "begun") return;
    const request = { type: "commit", tx: response.tx, participants } as const;
    simulation.request(COORDINATOR, request, () => (last = simulation.now));
  });
  simulation.runFor(100);
  const { messages, writes } = counter;
  const writesOfCoordinator = writes.filter((node) => node === COORDINATOR).length;
  return { messages, writes: writes.length, writesOfCoordinator, delays: last - begun };
}
