/**
 * Decides when a join is complete (mesh-R13).
 *
 * A joining member asks every seed what it holds. A seed answers at once, even if it is itself still joining, so that
 * members which start together do not wait for each other. The join is complete when each seed has answered or failed,
 * and this member has everything that the answers named. No single answer ends it, because the first one may come from
 * a member that has started alone and knows almost nothing.
 *
 * The response lists every seed that has failed. If the only answers come from members that are joining too, a failed
 * seed may be the one with all the data, so it gets a short time to come back.
 */

import type { Actor } from "@quorate/clocks";
import type { NodeId, RequestId } from "@quorate/kernel";

import type { AntiEntropy } from "./anti-entropy.ts";
import type { Membership } from "./membership.ts";
import { SMALL_MESH } from "./neighbours.ts";
import type { CausalReplica, StateHeader } from "./causal-replica.ts";
import type { Ctx, Found, MeshResponse, SeedFailure, Welcome } from "./vocabulary.ts";

/** A seed has failed if it has not answered within this time. */
const ANSWER_MS = 10_000;
/** Failed seeds are asked again in each interval, and waited for until this many intervals have begun. */
const GRACE_TICKS = 3;

export class Joining {
  /** Whether this member has completed a join. */
  hasJoined = false;
  /** The join requests that wait. There is usually one. */
  private readonly requests: RequestId[] = [];
  /** The seeds that have neither answered nor failed. */
  private readonly unanswered: Set<NodeId> = new Set();
  private readonly failures: Map<NodeId, SeedFailure["reason"]> = new Map();
  private found: Found = "nobody";
  /** The number of intervals that have begun since the start of the join. */
  private ticks = 0;
  /** What each seed held when it answered, by the seed's own address. An entry goes once this replica includes it. */
  private readonly goals: Map<NodeId, StateHeader> = new Map();
  /** The seed from which this member is fetching data. It asks one at a time, because most seeds hold the same. */
  private source: NodeId | undefined = undefined;
  /** The seeds that have answered, and with which this member has not exchanged member lists yet. */
  private readonly toExchange: Map<NodeId, Actor> = new Map();
  /** The other members that the seeds have named. */
  private readonly referrals: Set<NodeId> = new Set();
  /** The members with which this one has begun to exchange member lists. */
  private readonly exchanged: Set<NodeId> = new Set();

  get isActive(): boolean {
    return this.requests.length > 0;
  }

  /** The advertised addresses of the seeds whose data this member still lacks. */
  get sources(): readonly NodeId[] {
    return [...this.goals.keys()];
  }

  start(ctx: Ctx, id: RequestId, seeds: readonly NodeId[]): void {
    if (this.requests.push(id) > 1) return;
    for (const seed of seeds) if (seed !== ctx.self) this.unanswered.add(seed);
    ctx.setTimer("seeds", ANSWER_MS);
    this.ticks = 0;
    this.ask(ctx);
  }

  /** Handles a seed's answer. Returns whether the join was waiting for it. */
  onWelcome(ctx: Ctx, from: NodeId, { seed, actor, held, isJoining, others }: Welcome): boolean {
    const isAwaited = this.unanswered.delete(seed) || this.failures.delete(seed);
    // A seed that has pruned or discarded something since its first answer may no longer have what that answer named.
    if ((this.goals.get(from) ?? held).generation.id !== held.generation.id) this.goals.set(from, held);
    // A seed may be another name for this member's own address.
    if (!isAwaited || from === ctx.self) return false;
    if (this.found !== "members") this.found = isJoining ? "newcomers" : "members";
    this.goals.set(from, held);
    this.toExchange.set(from, actor);
    for (const address of others) this.referrals.add(address);
    return true;
  }

  /** Stops waiting for a seed's data, because it conflicts with ours and has to give way (mesh-R7). */
  onOutranked(from: NodeId): void {
    this.goals.delete(from);
  }

  onUnreachable(address: NodeId): void {
    if (this.unanswered.delete(address)) this.failures.set(address, "unreachable");
  }

  /** Gives up on the seeds that have not answered in time. */
  onTimer(): void {
    for (const address of this.unanswered) this.failures.set(address, "no answer in time");
    this.unanswered.clear();
  }

  /** Repeats the requests that may have been lost. Call it once per interval. */
  onTick(ctx: Ctx): void {
    this.ticks++;
    this.ask(ctx);
    this.source = undefined;
  }

  /** Sends a `hello` to the seeds whose answers the join is waiting for. */
  ask(ctx: Ctx): void {
    const failed = this.found === "members" ? [] : this.failures.keys();
    for (const seed of [...this.unanswered, ...failed]) ctx.sendEagerly(seed, { type: "hello", seed });
  }

  /** Takes the next steps of the join, and answers its requests if it is complete. */
  settle(ctx: Ctx, replica: CausalReplica, membership: Membership, antiEntropy: AntiEntropy): void {
    if (!this.isActive) return;
    const { goals } = this;
    for (const [address, held] of goals) if (replica.includes(held)) goals.delete(address);
    if (goals.size > 0 && !goals.has(this.source ?? "")) {
      this.source = [...goals.keys()][ctx.choose(goals.size)]!;
      const held = goals.get(this.source)!;
      antiEntropy.catchUp(ctx, this.source, held, replica);
      if (held.generation.id !== replica.generation.id)
        ctx.sendEagerly(this.source, { type: "hello", seed: this.source });
    }
    this.exchangeLists(ctx, membership);
    if (!this.hasHeardEnough(this.unanswered.size) || goals.size > 0 || membership.isExchanging) return;
    if (this.found === "newcomers" && this.failures.size > 0 && this.ticks < GRACE_TICKS) return;
    // The neighbours pass writes and messages to this member, so they must not wait for gossip to learn of it.
    membership.pushPullNeighbours(ctx, (address) => !this.exchanged.has(address));
    const failures = [...this.failures].map(([address, reason]) => ({ address, reason }));
    const response: MeshResponse = { type: "joined", found: this.found, failures };
    for (const id of this.requests.splice(0)) ctx.replyEagerly(id, response);
    ctx.cancelTimer("seeds");
    this.exchanged.clear();
    this.referrals.clear();
    this.failures.clear();
    this.found = "nobody";
    this.hasJoined = true;
  }

  protected hasHeardEnough(unanswered: number): boolean {
    return unanswered === 0;
  }

  /**
   * Exchanges member lists with the first seed that has answered. In a large mesh, further exchanges are only needed
   * with seeds that are not on that list, because they belong to a group that has started separately.
   * If data is still lacking after that, and members that a seed has named are unknown, the exchange with that seed
   * must have failed. Those members probably have its data too, so they come next.
   */
  private exchangeLists(ctx: Ctx, membership: Membership): void {
    if (membership.isExchanging) return;
    const { toExchange, exchanged } = this;
    for (const [address, actor] of toExchange) {
      if (!membership.isSmall && membership.members.has(actor)) toExchange.delete(address);
    }
    const addresses = [...toExchange.keys()].slice(0, exchanged.size === 0 ? 1 : SMALL_MESH);
    if (addresses.length === 0 && this.goals.size > 0) {
      addresses.push(...[...this.referrals].filter((address) => !membership.hasAddress(address)).slice(0, SMALL_MESH));
      this.referrals.clear();
    }
    if (addresses.length === 0) return;
    for (const address of addresses) {
      toExchange.delete(address);
      exchanged.add(address);
    }
    membership.exchangeLists(ctx, addresses);
  }
}
