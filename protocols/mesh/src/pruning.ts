/**
 * Decides when to prune absent actors from the version vector, without a leader or a quorum.
 *
 * Any member may propose the next _generation_, which is the set of pruned actors (see `generation.ts`). Gossip spreads
 * the proposals until only one is left. Each replica then prunes on its own, once that proposal has stood unchanged for
 * the whole period `pruneAfterMs`.
 *
 * So both sides of a partition prune the same actors after the same changes, unless the partition itself lasts for the
 * period. In that case their generations conflict, and the side with the greater _weight_ wins. The weight is the total
 * time for which a side's members have been running.
 */

import { type Actor, VersionVector } from "@quorate/clocks";

import { startMsOf, FIRST, follows, type Generation, isPruned, keepsAll, successor } from "./generation.ts";
import type { CausalReplica, StateHeader } from "./causal-replica.ts";
import type { MeshConfig, PruningState } from "./vocabulary.ts";

/** The actors that are members now. */
interface Members {
  readonly size: number;
  has(actor: Actor): boolean;
  keys(): Iterable<Actor>;
}

/**
 * When two sides of a partition have pruned different actors, a narrow winner raises its weight by `pruneAfterMs /
 * STEPS` at a time until the other side gives way. See {@link Pruning.decide}.
 */
const STEPS = 8;

export class Pruning implements PruningState {
  proposal: Generation = FIRST;
  ageMs = 0;
  weight = 0;
  private readonly periodMs: number;
  /**
   * How long a member waits before it proposes to prune actors. Another member may already have made a proposal, which
   * needs time to arrive.
   */
  private readonly waitMs: number;

  constructor({ pruneAfterMs, intervalMs }: MeshConfig) {
    this.periodMs = pruneAfterMs;
    this.waitMs = 3 * intervalMs;
  }

  get state(): PruningState {
    return { proposal: this.proposal, ageMs: this.ageMs, weight: this.weight };
  }

  set state({ proposal, ageMs, weight }: PruningState) {
    this.adopt(proposal, proposal.pruned.size > 0 ? ageMs : 0);
    this.weight = weight;
  }

  /** Whether the proposal has stood unchanged for the whole period, so that the replica may prune. */
  get isDue(): boolean {
    return this.proposal.pruned.size > 0 && this.ageMs >= this.periodMs;
  }

  /**
   * Called periodically to advance the timers of pruning. Then proposes to prune the absent actors, or corrects the
   * current proposal if it has become wrong (mesh-R4).
   */
  advance(elapsedMs: number, wallMs: number, replica: CausalReplica, members: Members): void {
    this.ageMs += elapsedMs;
    this.weight += elapsedMs * members.size;
    // Do not prune an actor whose start time is far in the future, as after a start with a wrong clock. Pruning an
    // actor also prunes all unknown actors that started before it. That would include members that have yet to start.
    const isAbsent = (actor: Actor): boolean => !members.has(actor) && startMsOf(actor) < wallMs + this.periodMs / 2;
    if (this.proposal.pruned.size > 0) return this.amend(replica, members, isAbsent);
    const absent = this.ageMs < this.waitMs ? [] : replica.actors.filter(isAbsent);
    if (absent.length === 0) return;
    const pruned = VersionVector.of(absent.map((actor) => [actor, replica.counterOf(actor)]));
    this.propose(replica.generation, pruned, [...replica.actors, ...members.keys()]);
  }

  /** Whether our proposal wins over the one with this round and id. The later round wins, and then the higher id. */
  outranks(round: number, id: number): boolean {
    return (this.proposal.round - round || this.proposal.id - id) > 0;
  }

  adopt(proposal: Generation, ageMs: number): void {
    this.proposal = proposal;
    this.ageMs = ageMs;
  }

  /**
   * Decides what to do with another replica's full state (mesh-R7):
   * - `join`: merge it into ours.
   * - `ignore`: keep ours.
   * - `rebase`: replace ours, because the two sides have pruned conflicting sets of actors and the other side wins.
   *
   * `weight` is the total running time of the other side's members, which decides such conflicts. If our side wins
   * narrowly, this method raises our weight, until the other side sees that it has lost.
   */
  decide(replica: CausalReplica, theirs: StateHeader, weight: number): "join" | "rebase" | "ignore" {
    const { generation: mine } = replica;
    const { generation } = theirs;
    if (generation.id === mine.id) return "join";
    const [isLater, isEarlier] = [follows(generation, mine), follows(mine, generation)];
    if (isLater && keepsAll(generation, replica.version)) return "join";
    if (isEarlier && keepsAll(mine, theirs.version)) return "ignore";
    // The side with more total running time (`weight`) wins. Two sides of equal size would overtake each other with
    // every tick, so one gets a head start of half a period. It is the side whose set of pruned actors descends from
    // the other's, or else the one with the higher id.
    const favour = Number(isLater) - Number(isEarlier) || Math.sign(generation.id - mine.id);
    const lead = weight - this.weight + (favour * this.periodMs) / 2;
    // Members see each other's weights a few ticks late. If both sides gave way at the same threshold, then near that
    // threshold they would both switch at once. So the side with the head start gives way only when the other side
    // leads by a further period. If we lead narrowly without the head start, we raise our weight in small steps until
    // our lead is that large.
    if (favour < 0) return lead > this.periodMs ? "rebase" : "ignore";
    if (lead >= 0) return "rebase";
    if (lead >= -2 * this.periodMs) this.weight += Math.ceil(this.periodMs / STEPS);
    return "ignore";
  }

  /**
   * Corrects the pruning proposal. An actor is taken out if it has returned, or if this replica has a different number
   * of its changes than the proposal says. No actor is ever added, so members that come and go cannot delay pruning
   * forever.
   */
  private amend(replica: CausalReplica, members: Members, isAbsent: (actor: Actor) => boolean): void {
    const { proposal } = this;
    const { generation } = replica;
    // The proposal may name changes that only the proposing member had, and that member may be gone. Stop waiting for
    // such changes once the proposal is overdue.
    const isOverdue = this.ageMs > 1.5 * this.periodMs;
    const mustStay = (actor: Actor): boolean => {
      if (!isPruned(proposal, actor) || isPruned(generation, actor)) return false;
      const ahead = replica.counterOf(actor) - proposal.pruned.get(actor);
      return !isAbsent(actor) || ahead > 0 || (ahead < 0 && isOverdue);
    };
    const known = [...replica.actors, ...members.keys(), ...proposal.pruned.actors];
    if (!known.some(mustStay)) return;
    const rest = proposal.pruned.actors.filter((actor) => !mustStay(actor));
    const pruned = VersionVector.of(rest.map((actor) => [actor, proposal.pruned.get(actor)]));
    this.propose(generation, pruned, [...known, ...Object.keys(proposal.kept)]);
  }

  private propose(parent: Generation, pruned: VersionVector, known: readonly Actor[]): void {
    this.adopt(successor(parent, this.proposal.round + 1, pruned, known), 0);
  }
}
