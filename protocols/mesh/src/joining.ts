/**
 * Decides when a join is complete (mesh-R13).
 *
 * A joining member asks every seed what it holds. A seed answers at once, even if it is itself still joining, so that
 * members which start together do not wait for each other. The join is complete when each seed has answered or failed,
 * and this member has everything that the answers named. No single answer ends it, because the first one may come from
 * a member that has started alone and knows almost nothing.
 */

import type { Actor } from "@quorate/clocks";
import type { JoinFailure } from "@quorate/gossip";
import type { NodeId, RequestId } from "@quorate/kernel";

import type { AntiEntropy } from "./anti-entropy.ts";
import type { Membership } from "./membership.ts";
import { SMALL_MESH } from "./neighbours.ts";
import type { Replica, StateHeader } from "./replica.ts";
import type { Ctx, MeshResponse, Welcome } from "./vocabulary.ts";

/** A seed has failed if it has not answered within this time. */
const ANSWER_MS = 10_000;

export class Joining {
  /** The join requests that wait. There is usually one. */
  private readonly requests: RequestId[] = [];
  /** The seeds that have neither answered nor failed. */
  private readonly unanswered: Set<NodeId> = new Set();
  private readonly failures: JoinFailure[] = [];
  private hasAnswer = false;
  /** What each seed held when it answered, by the seed's own address. An entry goes once this replica includes it. */
  private readonly goals: Map<NodeId, StateHeader> = new Map();
  /** The seed from which this member is fetching data. It asks one at a time, because most seeds hold the same. */
  private source: NodeId | undefined = undefined;
  /** The seeds that have answered, and with which this member has not exchanged member lists yet. */
  private readonly strangers: Map<NodeId, Actor> = new Map();
  /** The members with which it has begun to exchange member lists. */
  private readonly met: Set<NodeId> = new Set();

  get isActive(): boolean {
    return this.requests.length > 0;
  }

  start(ctx: Ctx, id: RequestId, seeds: readonly NodeId[]): void {
    if (this.requests.push(id) > 1) return;
    for (const seed of seeds) if (seed !== ctx.self) this.unanswered.add(seed);
    ctx.setTimer("seeds", ANSWER_MS);
    this.onTick(ctx);
  }

  /** Handles a seed's answer. Returns whether the join was waiting for it. */
  onWelcome(ctx: Ctx, from: NodeId, { seed, actor, held }: Welcome): boolean {
    // A seed may be another name for this member's own address.
    if (!this.unanswered.delete(seed) || from === ctx.self) return false;
    this.hasAnswer = true;
    this.goals.set(from, held);
    this.strangers.set(from, actor);
    return true;
  }

  /** Stops waiting for a seed's data, because it conflicts with ours and has to give way (mesh-R7). */
  onOutranked(from: NodeId): void {
    this.goals.delete(from);
  }

  onUnreachable(address: NodeId): void {
    if (this.unanswered.delete(address)) this.failures.push({ address, reason: "unreachable" });
  }

  /** Gives up on the seeds that have not answered in time. */
  onTimer(): void {
    for (const address of this.unanswered) this.failures.push({ address, reason: "no answer in time" });
    this.unanswered.clear();
  }

  /** Repeats the requests that may have been lost. Call it once per interval. */
  onTick(ctx: Ctx): void {
    for (const seed of this.unanswered) ctx.sendEagerly(seed, { type: "hello", seed });
    this.source = undefined;
  }

  /** Takes the next steps of the join, and answers its requests if it is complete. */
  settle(ctx: Ctx, replica: Replica, membership: Membership, antiEntropy: AntiEntropy): void {
    if (!this.isActive) return;
    const { goals } = this;
    for (const [address, held] of goals) if (replica.includes(held)) goals.delete(address);
    if (goals.size > 0 && !goals.has(this.source ?? "")) {
      this.source = [...goals.keys()][ctx.choose(goals.size)]!;
      antiEntropy.catchUp(ctx, this.source, goals.get(this.source)!, replica);
    }
    this.meet(ctx, membership);
    if (!this.hasHeardEnough(this.unanswered.size) || goals.size > 0 || membership.isMeeting) return;
    // The neighbours pass writes and messages to this member, so they must not wait for gossip to learn of it.
    membership.greet(ctx, (address) => !this.met.has(address));
    const failures = this.failures.splice(0);
    const response: MeshResponse = this.hasAnswer ? { type: "done" } : { type: "alone", failures };
    for (const id of this.requests.splice(0)) ctx.replyEagerly(id, response);
    ctx.cancelTimer("seeds");
    this.met.clear();
    this.hasAnswer = false;
  }

  protected hasHeardEnough(unanswered: number): boolean {
    return unanswered === 0;
  }

  /**
   * Exchanges member lists with the first seed that has answered. In a large mesh, further exchanges are only needed
   * with seeds that are not on that list, because they belong to a group that has started separately.
   */
  private meet(ctx: Ctx, membership: Membership): void {
    if (membership.isMeeting) return;
    const { strangers, met } = this;
    for (const [address, actor] of strangers) {
      if (!membership.isSmall && membership.members.has(actor)) strangers.delete(address);
    }
    const addresses = [...strangers.keys()].slice(0, met.size === 0 ? 1 : SMALL_MESH);
    if (addresses.length === 0) return;
    for (const address of addresses) {
      strangers.delete(address);
      met.add(address);
    }
    membership.meet(ctx, addresses);
  }
}
