/** Counts the messages and writes of one transaction, without other load. */

import type { NodeId, Process } from "@quorate/kernel";
import { ForwardingContext, Simulation } from "@quorate/lab";

import type { CommitVocabulary } from "./atomic-commit.ts";
import type { Vote } from "./outcome.ts";
import type { CommitNode, Ctx } from "./commit-node.ts";

export const COORDINATOR = "c";

export interface Costs {
  /** Acknowledgements of the outcome, for which no node waits, are counted separately. */
  readonly messages: number;
  readonly acknowledgements: number;
  /** Writes that a message or the response to the client waits for. A write may contain several records. */
  readonly writes: number;
  readonly writesOfCoordinator: number;
  /** Writes that only acknowledgements wait for. */
  readonly writesForAcknowledgements: number;
}

export interface Delays {
  /** Until the client has the response. */
  readonly client: number;
  /** Until the last participant has the outcome. */
  readonly participants: number;
}

class Counter {
  messages = 0;
  acknowledgements = 0;
  readonly writes: NodeId[] = [];
  writesForAcknowledgements = 0;
  /** Nodes with records for which no effect has waited yet. */
  readonly dirty: Set<NodeId> = new Set();
}

type Message = CommitVocabulary["Message"];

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
    if (this.counter.dirty.delete(this.self)) {
      if (message.type === "ack") this.counter.writesForAcknowledgements++;
      else this.counter.writes.push(this.self);
    }
    this.count(message);
    super.send(to, message);
  }

  override sendEagerly(to: NodeId, message: Message): void {
    this.count(message);
    super.sendEagerly(to, message);
  }

  override reply(id: number, response: CommitVocabulary["Response"]): void {
    if (response.type === "outcome" && this.counter.dirty.delete(this.self)) {
      this.counter.writes.push(this.self);
    }
    super.reply(id, response);
  }

  private count({ type }: Message): void {
    if (type === "ack") this.counter.acknowledgements++;
    else this.counter.messages++;
  }
}

/** Passes contexts that count effects to the protocol. */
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

/** A transaction: the constructor of its nodes, additional nodes, and the vote of each participant. */
export interface Case {
  readonly create: () => CommitNode;
  readonly votes: readonly Vote[];
  readonly others?: readonly NodeId[];
}

/** Runs a transaction with the given times for a message and for a write, in milliseconds. */
function run(
  { create, votes, others = [] }: Case,
  messageMs: number,
  writeMs: number,
): { readonly counter: Counter; readonly delays: Delays } {
  const counter = new Counter();
  const participants = votes.map((_, i) => `p${i + 1}`);
  let [client, last] = [0, 0];
  const simulation: Simulation<CommitVocabulary, Counted> = new Simulation({
    seed: 1,
    nodes: [COORDINATOR, ...participants, ...others],
    create: () => new Counted(create(), counter),
    latencyMs: [messageMs, messageMs],
    syncMs: [writeMs, writeMs],
    onOutput(node, { type, tx }) {
      if (type === "settle") last = simulation.now;
      const vote = votes[participants.indexOf(node)]!;
      const answer =
        type === "prepare"
          ? ({ type: "vote", tx, vote } as const)
          : ({ type: "applied", tx } as const);
      simulation.request(node, answer);
    },
  });
  simulation.runFor(10);
  const begun = simulation.now;
  simulation.request(COORDINATOR, { type: "begin" }, (response) => {
    if (response.type !== "begun") return;
    const request = { type: "commit", tx: response.tx, participants } as const;
    simulation.request(COORDINATOR, request, () => (client = simulation.now));
  });
  simulation.runFor(100);
  return { counter, delays: { client: client - begun, participants: last - begun } };
}

export function costsOf(transaction: Case): Costs {
  const { counter } = run(transaction, 1, 1);
  const { messages, acknowledgements, writes, writesForAcknowledgements } = counter;
  return {
    messages,
    acknowledgements,
    writes: writes.length,
    writesOfCoordinator: writes.filter((node) => node === COORDINATOR).length,
    writesForAcknowledgements,
  };
}

/** Sequential messages. */
export function messageDelays(transaction: Case): Delays {
  return run(transaction, 1, 0).delays;
}

/** Sequential writes. */
export function writeDelays(transaction: Case): Delays {
  return run(transaction, 0, 1).delays;
}
