/**
 * A simulated node (a "site") for atomic commitment. It wraps any of the production commit protocols, and adds a
 * minimal resource manager that has no data and votes at random.
 */

import {
  commitFormat,
  type CommitNode,
  type CommitOutput,
  type CommitRequest,
  type CommitResponse,
  type CommitVocabulary,
  type Outcome,
  type TxId,
  type Vote,
} from "@quorate/commit";
import {
  type Context,
  Embedded,
  type Embedding,
  type Format,
  invariant,
  type NodeId,
  type Process,
  type RequestId,
  unreachable,
  type VocabularyOf,
} from "@quorate/kernel";

type Message = CommitVocabulary["Message"];
type Timer = CommitVocabulary["Timer"];
type Note = CommitVocabulary["Note"];

export type SiteRecord =
  | { readonly type: "commit"; readonly record: CommitVocabulary["Record"] }
  /**
   * Records that the resource manager has voted no or read-only, so that it never votes differently on this
   * transaction.
   */
  | { readonly type: "voted"; readonly tx: TxId; readonly vote: Vote };

/** A transaction's outcome, as it is reported to a client or a resource manager. */
export interface Done {
  readonly tx: TxId;
  readonly outcome: Outcome;
}

/** Clients request a transaction among some nodes and receive its outcome. */
export type SiteVocabulary = VocabularyOf<{
  Message: Message;
  Timer: Timer;
  Record: SiteRecord;
  Request: readonly NodeId[];
  Response: Done | "overloaded";
  Output: Done;
  Note: Note;
}>;

type Ctx = Context<SiteVocabulary>;

/** The votes from which the resource manager picks at random. Each entry has the same probability. */
export type Votes = readonly Vote[];

export class Site implements Process<SiteVocabulary>, Embedding<SiteVocabulary, CommitVocabulary> {
  readonly part: CommitNode;
  private readonly votes: Votes;
  /**
   * The transactions on which the resource manager has voted no or read-only. It must remember these votes itself,
   * because the commit protocol does not store them.
   */
  private readonly voted: Map<TxId, Vote> = new Map();
  /**
   * The clients' requests for which the protocol has not issued a transaction id yet. Each maps to the transaction's
   * participants.
   */
  private readonly asked: Map<RequestId, readonly NodeId[]> = new Map();
  /**
   * Requests for the embedded protocol. They wait until its current step has ended, because steps must not overlap
   * (K1).
   */
  private next: { readonly id: RequestId; readonly request: CommitRequest }[] = [];

  constructor(part: CommitNode, votes: Votes) {
    this.part = part;
    this.votes = Object.freeze([...votes]);
  }

  get branches(): CommitNode["branches"] {
    return this.part.branches;
  }

  get ended(): CommitNode["ended"] {
    return this.part.ended;
  }

  recover(record: SiteRecord): void {
    if (record.type === "commit") this.part.recover(record.record);
    else this.voted.set(record.tx, record.vote);
  }

  onStart(ctx: Ctx): void {
    this.part.onStart(new Embedded(ctx, this));
    this.processRequests(ctx);
  }

  onRequest(ctx: Ctx, id: RequestId, participants: readonly NodeId[]): void {
    this.asked.set(id, participants);
    this.part.onRequest(new Embedded(ctx, this), id, { type: "begin" });
    this.processRequests(ctx);
  }

  onMessage(ctx: Ctx, from: NodeId, message: Message): void {
    this.part.onMessage(new Embedded(ctx, this), from, message);
    this.processRequests(ctx);
  }

  onTimer(ctx: Ctx, timer: Timer): void {
    this.part.onTimer(new Embedded(ctx, this), timer);
    this.processRequests(ctx);
  }

  private processRequests(ctx: Ctx): void {
    for (let asked = this.next.shift(); asked !== undefined; asked = this.next.shift()) {
      this.part.onRequest(new Embedded(ctx, this), asked.id, asked.request);
    }
  }

  // Outputs and responses of the embedded protocol.

  message(message: Message): Message {
    return message;
  }

  timer(timer: Timer): Timer {
    return timer;
  }

  record(record: CommitVocabulary["Record"]): SiteRecord {
    return { type: "commit", record };
  }

  note(note: Note): Note {
    return note;
  }

  reply(ctx: Ctx, id: RequestId, response: CommitResponse): void {
    switch (response.type) {
      case "begun": {
        const participants = this.asked.get(id)!;
        this.asked.delete(id);
        const request = { type: "commit", tx: response.tx, participants } as const;
        this.next.push({ id, request });
        return;
      }
      case "outcome":
        return ctx.reply(id, { tx: response.tx, outcome: response.outcome });
      case "rejected":
        if (response.reason === "overloaded") {
          this.asked.delete(id);
          return ctx.reply(id, response.reason);
        }
        return invariant(false, `a request of this site is never rejected, but was: ${response.reason}`);
      case "noted":
        return;
      default:
        return unreachable(response);
    }
  }

  output(ctx: Ctx, output: CommitOutput): void {
    const { tx } = output;
    if (output.type === "settle") {
      ctx.output({ tx, outcome: output.outcome });
      this.next.push({ id: -1, request: { type: "applied", tx } });
      return;
    }
    const vote = this.voted.get(tx) ?? this.votes[ctx.choose(this.votes.length)]!;
    if (vote !== "yes" && !this.voted.has(tx)) {
      this.voted.set(tx, vote);
      ctx.persist({ type: "voted", tx, vote });
      if (vote === "no") ctx.output({ tx, outcome: "aborted" });
    }
    this.next.push({ id: -1, request: { type: "vote", tx, vote } });
  }

  checkpoint(ctx: Ctx, records: Iterable<CommitVocabulary["Record"]>): void {
    const voted = [...this.voted].map(([tx, vote]) => ({ type: "voted", tx, vote }) as const);
    const commit = [...records].map((record) => ({ type: "commit", record }) as const);
    ctx.checkpoint([...voted, ...commit]);
  }
}

const doneText = ({ tx, outcome }: Done): string => `${tx} ${outcome}`;

export const siteFormat: Format<SiteVocabulary, Site> = {
  message: (message) => commitFormat.message(message),
  record: (record) =>
    record.type === "commit" ? commitFormat.record(record.record) : `resource voted ${record.vote} on ${record.tx}`,
  request: (participants) => `commit at ${participants.join(" ")}`,
  response: doneText,
  output: doneText,
  note: (note) => commitFormat.note(note),
  state: ({ part }) => commitFormat.state(part),
};
