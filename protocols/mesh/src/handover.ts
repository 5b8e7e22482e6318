/**
 * Decides when a member may leave without taking the last copy of some data with it (mesh-R14).
 *
 * The leaving member tells a few others, its _recipients_, what it holds. That includes other members' writes, because
 * in a rolling update their writers may be gone already. It also includes its last messages, which the other members
 * can then get from the recipient. A recipient fetches what it lacks, and then confirms. From then on the recipient is
 * responsible for the data, and will hand it over in turn. So a member that is itself leaving refuses, or else two
 * members that leave together would each rely on the other.
 */

import type { Actor } from "@quorate/clocks";
import type { NodeId, RequestId } from "@quorate/kernel";

import type { AntiEntropy } from "./anti-entropy.ts";
import type { Membership } from "./membership.ts";
import type { Messaging } from "./messaging.ts";
import type { CausalReplica } from "./causal-replica.ts";
import type { HandoverRequest, Ctx, MeshResponse } from "./vocabulary.ts";

/** A leaving member asks this many recipients at once, and as many more in each interval without a confirmation. */
export const RECIPIENTS = 4;

/** What a handover needs to know about its member. */
interface NodeState {
  readonly actor: Actor;
  readonly replica: CausalReplica;
  readonly messaging: Messaging;
  readonly membership: Membership;
  /** A member does not confirm before it has joined, because it stops without a handover if that fails. */
  readonly hasJoined: boolean;
}

export class Handover {
  /** Whether this member has begun to leave. */
  private isLeaving = false;
  private readonly requests: RequestId[] = [];
  /** The recipients that have not answered yet. */
  private readonly waiting: Set<NodeId> = new Set();
  /** The recipients that have refused, because they are leaving too. */
  private readonly refused: Set<NodeId> = new Set();
  /** The addresses to which a connection has failed since the handover began. */
  private readonly unreachable: Set<NodeId> = new Set();
  /** Whether a recipient has failed instead of answering. */
  private hasLostRecipient = false;
  /** Whether further recipients are asked at the end of this event-loop turn. */
  private isDue = false;
  /** What each leaving member has asked this one to take over. */
  private readonly incoming: Map<NodeId, HandoverRequest> = new Map();

  start(id: RequestId): void {
    this.isLeaving = true;
    this.isDue = true;
    this.requests.push(id);
  }

  onRequest(ctx: Ctx, from: NodeId, request: HandoverRequest, replica: CausalReplica, antiEntropy: AntiEntropy): void {
    // A recipient is asked twice if it is also a seed under another name. A refusal has to answer both requests.
    if (this.refuses())
      return ctx.sendEagerly(from, { type: "handoverReply", recipient: request.recipient, isAccepted: false });
    this.incoming.set(from, request);
    if (!replica.includes(request.held)) antiEntropy.catchUp(ctx, from, request.held, replica);
  }

  onReply(ctx: Ctx, recipient: NodeId, isAccepted: boolean): void {
    if (isAccepted) return this.end(ctx, { type: "done" });
    this.refused.add(recipient);
  }

  onUnreachable(address: NodeId): void {
    if (this.isLeaving) this.unreachable.add(address);
  }

  /**
   * Forgets the request of a member that has gone before this one could confirm it. If that member is one of our own
   * recipients, we keep waiting for it until its connection breaks too. The failure detector alone is not enough,
   * because it also gives up on a process that is only busy with the messages that we have sent.
   */
  onLeave(address: NodeId): void {
    this.incoming.delete(address);
  }

  /** Asks again, because a request or its answer may have been lost. Call it once per interval. */
  onTick(): void {
    this.isDue = true;
  }

  /**
   * Answers the leaving members, and asks recipients if this member is leaving. Call it after all changes have been
   * passed to `persist`, so that the write-ahead rule (K4) holds a confirmation back until they are durable.
   */
  settle(ctx: Ctx, { actor, replica, messaging, membership, hasJoined }: NodeState): void {
    for (const [from, { recipient, held, actor: publisher, published }] of this.incoming) {
      const hasAll = replica.includes(held) && messaging.countOf(publisher) >= published;
      if (!this.refuses() && !(hasJoined && hasAll)) continue;
      ctx.send(from, { type: "handoverReply", recipient, isAccepted: !this.refuses() });
      this.incoming.delete(from);
    }
    if (this.requests.length === 0) return;
    // A member whose connection has broken may be back in a moment, so it is asked again. A seed that is no member is
    // not, because the last instance would otherwise wait for seeds that have stopped before it.
    const isFit = (address: NodeId): boolean =>
      !this.refused.has(address) && (membership.hasAddress(address) || !this.unreachable.has(address));
    const { waiting } = this;
    for (const recipient of waiting) {
      if (isFit(recipient)) continue;
      waiting.delete(recipient);
      this.hasLostRecipient ||= membership.hasFailed(recipient);
    }
    if (!this.isDue && waiting.size > 0) return;
    this.isDue = false;
    const published = messaging.countOf(actor);
    if (replica.isBlank && published === 0) return this.end(ctx, { type: "done" });
    const isNew = (address: NodeId): boolean => address !== ctx.self && !waiting.has(address) && isFit(address);
    // Seeds and suspected members may be recipients too, because this member may never have met its successor.
    // So may members that count as failed but are still connected, because they may be busy with our messages.
    const others = [...membership.others(ctx), ...membership.seeds, ...membership.silent];
    const recipients = new Set([...membership.sample(ctx, RECIPIENTS, isNew), ...others.filter(isNew)]);
    for (const recipient of [...recipients].slice(0, RECIPIENTS)) waiting.add(recipient);
    if (waiting.size === 0) return this.end(ctx, { type: "last", hasLostRecipient: this.hasLostRecipient });
    for (const recipient of waiting)
      ctx.sendEagerly(recipient, { type: "handoverRequest", recipient, held: replica.header, actor, published });
  }

  protected refuses(): boolean {
    return this.isLeaving;
  }

  private end(ctx: Ctx, response: MeshResponse): void {
    for (const id of this.requests.splice(0)) ctx.reply(id, response);
  }
}
