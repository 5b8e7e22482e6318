/**
 * Nodes that attack everything around the voting: they mutate, enlarge, repeat and withhold messages of every kind.
 * Without a key, such a node is a follower that claims anything.
 */

import {
  ChainGossip,
  type EngineVocabulary,
  gossipCodec,
  type GossipVocabulary,
  messageCodec,
  ProofOfStake,
} from "@quorate/blockchain";
import {
  type Codec,
  type Context,
  decode,
  encode,
  InvariantViolation,
  MalformedInput,
  type NodeId,
  Random,
} from "@quorate/kernel";
import { Distortion } from "@quorate/lab";

import type { StakeSettings } from "./settings.ts";

type Ctx = Context<EngineVocabulary>;
type Message = EngineVocabulary["Message"];

/** Longer than any hash, address or signature may be. */
const LONG = "x".repeat(1_000);
/** The `proposalBytes` of simulated chains, which is small so that exceeding it is cheap. */
export const PROPOSAL_BYTES = 50_000;

/** The pause between two attacks. Each attack provokes answers, so without it simulated time would stand still. */
const REST_MS = 100;

/** Makes new messages from earlier ones by replacing some of their values. */
class Mutations<M> {
  private distortion: Distortion | undefined;

  /** Learns from these messages. Returns one mutated message, or none if the codec refuses it. */
  next(ctx: Pick<Ctx, "choose">, codec: Codec<M>, seen: readonly M[]): readonly M[] {
    this.distortion ??= new Distortion(new Random(ctx.choose(2 ** 30)));
    for (const each of seen) this.distortion.observe(each);
    try {
      // The cast is safe because the codec refuses whatever is not a message.
      return [decode(codec, encode(codec, this.distortion.next(seen.at(-1)) as M))];
    } catch (error) {
      if (error instanceof MalformedInput || error instanceof InvariantViolation) return [];
      throw error;
    }
  }
}

/** A gossip layer that answers messages with mutated ones. */
export class MutatingGossip extends ChainGossip {
  private readonly mutations = new Mutations<GossipVocabulary["Message"]>();
  private restsUntil = 0;

  override onMessage(ctx: Context<GossipVocabulary>, from: NodeId, message: GossipVocabulary["Message"]): void {
    super.onMessage(ctx, from, message);
    if (ctx.now < this.restsUntil) return;
    this.restsUntil = ctx.now + REST_MS;
    for (const each of this.mutations.next(ctx, gossipCodec, [message])) ctx.sendEagerly(from, each);
  }
}

/**
 * Runs the correct protocol, and answers the messages that it receives with some of its own choice.
 *
 * - `mutating`: sends earlier messages of any kind with some of their values replaced, and withholds half of its own.
 * - `oversizing`: signs votes and proposals that are too large. They bypass the codec, because an application may bring
 *   its own.
 * - `flooding`: breaks no rule that could get it banned. It claims a million blocks and hands out one at a time, asks
 *   for the same blocks again and again, and repeats votes for rounds that will never come.
 */
export class HostileNode extends ProofOfStake {
  private readonly kind: "mutating" | "oversizing" | "flooding";
  private readonly mutations = new Mutations<Message>();
  private restsUntil = 0;

  constructor(config: StakeSettings, kind: HostileNode["kind"]) {
    super(config);
    this.kind = kind;
  }

  override onMessage(ctx: Ctx, from: NodeId, message: Message): void {
    if (this.kind === "flooding" && message.type === "fetch") {
      const [{ block } = this.tree.head] = this.tree.chain(message.from, message.from);
      return ctx.send(from, { type: "blocks", blocks: [block], height: 1_000_000 });
    }
    super.onMessage(ctx, from, message);
    if (ctx.now < this.restsUntil) return;
    this.restsUntil = ctx.now + REST_MS;
    for (const each of this[this.kind](ctx, message)) ctx.send(from, this.signed(each));
  }

  protected override broadcast(ctx: Ctx, message: Message): void {
    const isPadded = this.kind === "oversizing" && message.type === "proposal";
    const sent = isPadded ? this.padded(ctx, message.proposal) : message;
    for (const peer of this.peers) if (this.kind !== "mutating" || ctx.choose(2) === 0) ctx.send(peer, sent);
  }

  private mutating(ctx: Ctx, received: Message): readonly Message[] {
    // A proposed block is not final yet, so the receiver has to check it.
    const block = this.proposals.of(this.round)?.proposal.block ?? this.tree.head.block;
    const own: readonly Message[] = [
      { type: "block", block },
      { type: "blocks", blocks: [block], height: block.height },
    ];
    return this.mutations.next(ctx, messageCodec, ctx.choose(2) === 0 ? [received] : own.slice(0, 1 + ctx.choose(2)));
  }

  private oversizing(ctx: Ctx): readonly Message[] {
    const [height, round] = [this.height + ctx.choose(2), this.round + ctx.choose(3)];
    const vote = { kind: "prevote", height, round, hash: LONG, voter: "", signature: "" } as const;
    return ctx.choose(10) === 0 ? [{ type: "votes", height, votes: [vote] }] : [];
  }

  private flooding(ctx: Ctx): readonly Message[] {
    const { height } = this;
    const fetch = { type: "fetch", from: Math.max(1, this.head.height - 3) } as const;
    const claim = { type: "status", head: { hash: "none", height: 1_000_000 } } as const;
    const messages: Message[] = [claim, { type: "wanted", height }, ...Array.from({ length: 60 }, () => fetch)];
    if (this.config.signer === undefined) return messages;
    const vote = {
      kind: "prevote",
      height,
      round: 100 + ctx.choose(1_000),
      hash: "",
      voter: "",
      signature: "",
    } as const;
    return [...messages, { type: "votes", height, votes: [vote, vote] }];
  }

  private padded(ctx: Ctx, proposal: Extract<Message, { readonly type: "proposal" }>["proposal"]): Message {
    const payload = new Uint8Array(PROPOSAL_BYTES);
    const paddings = [
      { proof: { round: 0, signatures: [{ signer: LONG, signature: LONG }] } },
      { payload, payloadHash: this.config.crypto.hash(payload) },
    ];
    const block = { ...proposal.block, ...paddings[ctx.choose(2)] };
    return this.signed({ type: "proposal", proposal: { ...proposal, block } });
  }

  /** Signs a message with this node's key, if it has one, so that the message gets past the first check. */
  private signed(message: Message): Message {
    if (this.config.signer === undefined) return message;
    if (message.type === "proposal") return { ...message, proposal: this.signedProposal(message.proposal) };
    if (message.type !== "votes") return message;
    return { ...message, votes: message.votes.map((vote) => this.signedVote(vote)) };
  }
}
