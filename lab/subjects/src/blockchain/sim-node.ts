/**
 * A simulated blockchain node. It wraps any of the production consensus engines, and adds a minimal execution layer and
 * a pool of transactions.
 */

import {
  chainFormat,
  type Engine,
  type EngineOutput,
  type EngineRequest,
  type EngineVocabulary,
  fakeCrypto,
} from "@quorate/blockchain";
import {
  type Context,
  Embedded,
  type Embedding,
  type Format,
  MalformedInput,
  type NodeId,
  plainText,
  type Process,
  type RequestId,
  unreachable,
  type VocabularyOf,
} from "@quorate/kernel";

import type { Executed, Execution } from "./execution.ts";
import { MutatingGossip } from "./hostile-nodes.ts";
import { SimGossip, type Wrapped } from "./sim-gossip.ts";

type EngineMessage = EngineVocabulary["Message"];
/**
 * The node's timers. `mine` fires when a batch of nonces has been tried, and `execute` when a block has been executed
 * or built.
 */
type Timer = EngineVocabulary["Timer"] | "mine" | "execute" | Wrapped["Timer"];
type Note = EngineVocabulary["Note"];

export type SimMessage =
  | EngineMessage
  /**
   * Forwards a client's transaction to a peer. This is only used if all nodes produce blocks, because such a network
   * runs no gossip layer.
   */
  | { readonly type: "transaction"; readonly transaction: string }
  | Wrapped["Message"];

export type SimRecord =
  | { readonly type: "engine"; readonly record: EngineVocabulary["Record"] }
  | { readonly type: "archive"; readonly executed: Executed };

export type SimRequest =
  | Extract<EngineRequest, { readonly type: "clock" | "vote" }>
  /** Submits a transaction. The response comes once the transaction is in the chain, or in a final block. */
  | { readonly type: "submit"; readonly transaction: string };

export type SimVocabulary = VocabularyOf<{
  Message: SimMessage;
  Timer: Timer;
  Record: SimRecord;
  Request: SimRequest;
  Response: "included";
  Output: Extract<EngineOutput, { readonly type: "head" }>;
  Note: Note;
}>;

type Ctx = Context<SimVocabulary>;

/** Maximum number of pending transactions in the pool. Further ones are dropped. A full pool fits into one block. */
const POOL_MAX = 1_000;
/** How long a miner takes to try one batch of nonces. */
export const MINE_MS = 50;
/** Number of final blocks that are archived at once. */
const ARCHIVED_AT_ONCE = 4;

/** The settings of a single node. */
export interface SimNodeSettings {
  readonly peers: readonly NodeId[];
  /**
   * The seed nodes through which this node finds its gossip neighbours. They are only set if the network has followers
   * (nodes that do not produce blocks).
   */
  readonly contacts?: readonly NodeId[];
  /** Whether the node announces blocks and transactions, but answers no request for them. */
  readonly withholds?: boolean;
  /** Whether the node is Byzantine; see {@link SimNode.isFaulty}. */
  readonly isFaulty?: boolean;
  /** Whether the node's gossip layer sends mutated messages. */
  readonly lies?: boolean;
  /** The Byzantine nodes. Their malformed messages are dropped, as a driver does. Any other node's are a bug. */
  readonly suspects?: readonly NodeId[];
  /** For proof of work, the number of nonces that the node tries in 50 ms. */
  readonly speed?: number;
  /** Time to build or execute a block. */
  readonly executionMs?: number;
  /** The Unix time to which the node sets its clock at each start, for runs in which no client sets it. */
  readonly unixMs?: number;
  /** Whether the node tells the engine when it has transactions, which an engine with `emptyPeriodMs` needs. */
  readonly reportsDemand?: boolean;
}

export class SimNode<E extends Engine = Engine>
  implements Process<SimVocabulary>, Embedding<SimVocabulary, EngineVocabulary>
{
  readonly engine: E;
  readonly execution: Execution;
  /** Whether this node is Byzantine. */
  readonly isFaulty: boolean;
  /** The node's gossip layer. It exists only in a network with followers (nodes that do not produce blocks). */
  readonly gossip: SimGossip | undefined;
  /** The block that is being mined. */
  private mined: Extract<EngineOutput, { readonly type: "mine" }> | undefined;
  private readonly place: SimNodeSettings;
  private readonly pool: Set<string> = new Set();
  private readonly waiting: Map<string, RequestId> = new Map();
  /** Whether the engine has reported its first block. */
  private begun = false;
  private archived = 0;
  /** Requests for the engine. They wait until its current step has ended, because steps must not overlap (K1). */
  private next: EngineRequest[] = [];
  /** Results of execution for the engine, which are delivered after `executionMs`. */
  private executing: EngineRequest[] = [];

  constructor(engine: E, execution: Execution, place: SimNodeSettings) {
    this.isFaulty = place.isFaulty ?? place.withholds ?? false;
    this.engine = engine;
    this.execution = execution;
    this.gossip = place.contacts && new SimGossip(place.lies === true ? new MutatingGossip(fakeCrypto) : undefined);
    this.place = Object.freeze({ ...place });
  }

  recover(record: SimRecord): void {
    if (record.type === "engine") return this.engine.recover?.(record.record);
    const { executed } = record;
    this.archived = executed.block.height;
    this.execution.archive.set(this.archived, executed);
  }

  onStart(ctx: Ctx): void {
    const { unixMs, peers, contacts = [] } = this.place;
    this.gossip?.start(ctx, peers, contacts);
    if (unixMs !== undefined) this.next.push({ type: "clock", unixMs });
    this.step(ctx, (inner) => this.engine.onStart(inner));
  }

  onMessage(ctx: Ctx, from: NodeId, message: SimMessage): void {
    if (message.type === "transaction") return this.admit(ctx, message.transaction);
    const { type } = message.type === "gossip" ? message.message : message;
    if (this.place.withholds === true && (type === "fetch" || type === "want")) return;
    this.step(ctx, (inner) => {
      try {
        if (message.type !== "gossip") return this.engine.onMessage(inner, from, message);
        for (const each of this.gossip!.receive(ctx, from, message.message)) this.admit(ctx, each);
      } catch (error) {
        if (!(error instanceof MalformedInput && this.place.suspects?.includes(from) === true)) throw error;
      }
    });
  }

  onTimer(ctx: Ctx, timer: Timer): void {
    if (timer === "mine") return this.mine(ctx);
    if (timer === "execute") return this.execute(ctx);
    this.step(ctx, (inner) => {
      if (isGossipMessage(timer)) this.gossip!.onTimer(ctx, timer);
      else this.engine.onTimer?.(inner, timer);
    });
  }

  onRequest(ctx: Ctx, id: RequestId, request: SimRequest): void {
    if (request.type !== "submit") {
      this.next.push(request);
      return this.step(ctx, () => {});
    }
    const { transaction } = request;
    this.waiting.set(transaction, id);
    this.admit(ctx, transaction);
    if (this.gossip !== undefined) return this.gossip.spread(ctx, transaction);
    for (const peer of this.place.peers) ctx.send(peer, { type: "transaction", transaction });
  }

  /** Adds a transaction to the pool. A miner then mines a payload that contains it. */
  private admit(ctx: Ctx, transaction: string): void {
    if (!this.keep(transaction)) return;
    if (this.place.reportsDemand === true) return this.step(ctx, () => this.reportDemand());
    if (this.mined === undefined || this.executing.length > 0) return;
    this.next.push({ type: "propose" });
    this.step(ctx, () => {});
  }

  private reportDemand(): void {
    if (this.place.reportsDemand !== true || this.pool.size === 0) return;
    this.next.push({ type: "wanted", height: this.engine.head.height + 1 });
  }

  /** Adds a transaction to the pool. Returns false if the pool is full. */
  private keep(transaction: string): boolean {
    if (this.pool.size >= POOL_MAX) return false;
    this.pool.add(transaction);
    return true;
  }

  /**
   * Simulates one batch of mining. The probability of finding a nonce is proportional to the node's speed, and
   * independent of earlier batches.
   */
  private mine(ctx: Ctx): void {
    const { mined } = this;
    if (mined === undefined) return;
    const attempts = Number(2n ** 256n / (mined.target + 1n));
    if (ctx.choose(attempts) >= (this.place.speed ?? 0)) return ctx.setTimer("mine", MINE_MS);
    this.mined = undefined;
    this.next.push({ type: "mined", header: mined.header, nonce: 0 });
    this.step(ctx, () => {});
  }

  private step(ctx: Ctx, run: (inner: Context<EngineVocabulary>) => void): void {
    const inner = new Embedded(ctx, this);
    run(inner);
    this.next.push(...(this.gossip?.takeRequests() ?? []));
    for (let request = this.next.shift(); request !== undefined; request = this.next.shift()) {
      this.engine.onRequest?.(inner, -1, request);
    }
  }

  // Outputs of the engine.

  output(ctx: Ctx, output: EngineOutput): void {
    switch (output.type) {
      case "build": {
        const { parent, timestamp } = output;
        for (const each of this.execution.doubleSpends(parent, [...this.pool])) this.pool.delete(each);
        const payload = this.execution.build(parent, [...this.pool]);
        return this.executeLater(ctx, { type: "built", parent, timestamp, payload });
      }
      case "validate": {
        const { hash, block } = output;
        const isValid = this.execution.validate(hash, block);
        return this.executeLater(ctx, { type: "verdict", hash, isValid });
      }
      case "mine":
        if (this.mined === undefined) ctx.setTimer("mine", MINE_MS);
        this.mined = output;
        return;
      case "head":
        ctx.output(output);
        return this.onHead(ctx, output);
      case "read": {
        const { archive } = this.execution;
        const { to, from, count } = output;
        const heights = Array.from({ length: count }, (_, i) => from + i);
        const blocks = heights.flatMap((height) => archive.get(height)?.block ?? []);
        this.next.push({ type: "blocks", to, blocks });
        return;
      }
      default:
        return unreachable(output);
    }
  }

  private executeLater(ctx: Ctx, answer: EngineRequest): void {
    const { executionMs = 0 } = this.place;
    if (executionMs === 0) this.next.push(answer);
    else if (this.executing.push(answer) === 1) ctx.setTimer("execute", executionMs);
  }

  private execute(ctx: Ctx): void {
    this.next.push(this.executing.shift()!);
    if (this.executing.length > 0) ctx.setTimer("execute", this.place.executionMs ?? 0);
    this.step(ctx, () => {});
  }

  private onHead(ctx: Ctx, output: Extract<EngineOutput, { readonly type: "head" }>): void {
    if (!this.begun) {
      this.begun = true;
      return this.execution.begin(output.head);
    }
    const { included, removed } = this.execution.follow(output);
    for (const transaction of removed) this.keep(transaction);
    for (const transaction of included) this.include(ctx, transaction);
    this.reportDemand();
    const { height } = output.finalized;
    if (height < this.archived + ARCHIVED_AT_ONCE) return;
    this.archived = height;
    for (const executed of this.execution.archiveUpTo(output.finalized)) {
      ctx.persist({ type: "archive", executed });
    }
    // The engine writes its `archived` record only after the blocks were written above. A crash loses only the end of
    // the log, so if that record survives, the blocks do too (K14).
    this.next.push({ type: "archived", height });
  }

  private include(ctx: Ctx, transaction: string): void {
    this.pool.delete(transaction);
    const id = this.waiting.get(transaction);
    if (id === undefined) return;
    this.waiting.delete(transaction);
    ctx.reply(id, "included");
  }

  // The other effects of the engine.

  message(message: EngineMessage): SimMessage {
    return message;
  }

  timer(timer: EngineVocabulary["Timer"]): Timer {
    return timer;
  }

  record(record: EngineVocabulary["Record"]): SimRecord {
    return { type: "engine", record };
  }

  note(note: Note): Note {
    return note;
  }

  reply(): void {
    // Ignored: execution does not depend on responses of the engine.
  }

  checkpoint(ctx: Ctx, records: Iterable<EngineVocabulary["Record"]>): void {
    const archive = [...this.execution.archive.values()];
    ctx.checkpoint([
      ...archive.map((executed) => ({ type: "archive", executed }) as const),
      ...Array.from(records, (record) => ({ type: "engine", record }) as const),
    ]);
  }
}

function isGossipMessage(timer: Timer): timer is Wrapped["Timer"] {
  return timer.startsWith("gossip:");
}

export const simFormat: Format<SimVocabulary, SimNode> = {
  message: (message) => {
    if (message.type === "gossip") return plainText(message.message);
    return message.type === "transaction" ? `transaction ${message.transaction}` : chainFormat.message(message);
  },
  record: (record) =>
    record.type === "engine" ? chainFormat.record(record.record) : `archive block ${record.executed.block.height}`,
  request: (request) => {
    if (request.type === "vote") return plainText(request);
    return request.type === "clock" ? `clock ${request.unixMs}` : `submit ${request.transaction}`;
  },
  response: (response) => response,
  output: (output) => chainFormat.output(output),
  note: (note) => chainFormat.note(note),
  state: ({ engine }) => chainFormat.state(engine),
};
