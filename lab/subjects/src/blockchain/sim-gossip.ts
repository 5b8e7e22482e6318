/**
 * Embeds the production class `ChainGossip` in a `SimNode`. Transactions are strings, and every string
 * counts as valid.
 */

import { ChainGossip, type EngineRequest, fakeCrypto, type GossipVocabulary } from "@quorate/blockchain";
import {
  type Context,
  decode,
  decodes,
  Embedded,
  type Embedding,
  encode,
  type NodeId,
  text,
  type VocabularyOf,
} from "@quorate/kernel";

type Timer = GossipVocabulary["Timer"];

/**
 * The gossip process's messages and timers, tagged so that the node can tell them from those of its consensus engine.
 */
export type Wrapped = VocabularyOf<{
  Message: { readonly type: "gossip"; readonly message: GossipVocabulary["Message"] };
  Timer: `gossip:${Timer}`;
}>;

type Ctx = Context<Wrapped>;

export class SimGossip implements Embedding<Wrapped, GossipVocabulary> {
  readonly process: ChainGossip;
  /**
   * Transactions that the gossip process has output. They wait until its step has ended, because steps must not overlap
   * (K1).
   */
  private readonly received: Uint8Array[] = [];
  private readonly requests: EngineRequest[] = [];

  constructor(process: ChainGossip = new ChainGossip(fakeCrypto)) {
    this.process = process;
  }

  start(ctx: Ctx, peers: readonly NodeId[], contacts: readonly NodeId[]): void {
    this.ask(ctx, { type: "peers", peers });
    this.ask(ctx, { type: "contacts", self: ctx.self, contacts });
  }

  spread(ctx: Ctx, transaction: string): void {
    this.ask(ctx, { type: "spread", transaction: encode(text, transaction) });
  }

  /** Handles a gossip message. Passes its transactions on to other nodes, and returns them. */
  receive(ctx: Ctx, from: NodeId, message: GossipVocabulary["Message"]): readonly string[] {
    this.step(ctx, (inner) => this.process.onMessage(inner, from, message));
    const received = this.received.splice(0).filter((transaction) => decodes(text, transaction));
    for (const transaction of received) this.ask(ctx, { type: "spread", transaction, from });
    return received.map((transaction) => decode(text, transaction));
  }

  onTimer(ctx: Ctx, timer: Wrapped["Timer"]): void {
    // The cast is safe because every wrapped timer is this prefix followed by a gossip timer.
    this.step(ctx, (inner) => this.process.onTimer(inner, timer.slice("gossip:".length) as Timer));
  }

  /** Removes and returns the changes of neighbours that the caller must pass to the consensus engine. */
  takeRequests(): readonly EngineRequest[] {
    return this.requests.splice(0);
  }

  private ask(ctx: Ctx, request: GossipVocabulary["Request"]): void {
    this.step(ctx, (inner) => this.process.onRequest(inner, -1, request));
  }

  private step(ctx: Ctx, run: (inner: Context<GossipVocabulary>) => void): void {
    const inner = new Embedded(ctx, this);
    run(inner);
    this.process.onIdle(inner);
  }

  // The methods of `Embedding`, which translate the gossip process's effects.

  output(_ctx: Ctx, output: GossipVocabulary["Output"]): void {
    if (output.type === "neighbours") this.requests.push(output);
    else this.received.push(...output.transactions);
  }

  message(message: GossipVocabulary["Message"]): Wrapped["Message"] {
    return { type: "gossip", message };
  }

  timer(timer: Timer): Wrapped["Timer"] {
    return `gossip:${timer}`;
  }

  record(record: never): never {
    return record;
  }

  note(note: never): never {
    return note;
  }

  reply(): void {}

  checkpoint(): void {}
}
