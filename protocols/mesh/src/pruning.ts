/**
 * Decides when absent actors are pruned, without a leader or a quorum.
 *
 * Any member proposes the next generation, and gossip leaves one proposal. Each replica prunes by itself once that
 * proposal has stood for a whole period. So both sides of a partition prune the same actors after the same changes,
 * unless the partition itself has lasted for the period. Then the generations conflict, and the side on which members
 * have run for longer prevails.
 */

import { type Actor, VersionVector } from "@quorate/clocks";

import {
  bornMs,
  FIRST,
  follows,
  type Generation,
  isPruned,
  keepsAll,
  successor,
} from "./generation.ts";
import type { Replica, Snapshot } from "./replica.ts";
import type { MeshConfig, Progress } from "./vocabulary.ts";

/** The actors that are members now. */
interface Members {
  readonly size: number;
  has(actor: Actor): boolean;
  keys(): Iterable<Actor>;
}

export class Pruning implements Progress {
  proposal: Generation = FIRST;
  ageMs = 0;
  weight = 0;
  private readonly periodMs: number;
  /** Time without a proposal before this member makes one. In it, a proposal of the others arrives, with its age. */
  private readonly waitMs: number;

  constructor({ pruneAfterMs, intervalMs }: MeshConfig) {
    this.periodMs = pruneAfterMs;
    this.waitMs = 3 * intervalMs;
  }

  get progress(): Progress {
    return { proposal: this.proposal, ageMs: this.ageMs, weight: this.weight };
  }

  set progress({ proposal, ageMs, weight }: Progress) {
    this.adopt(proposal, proposal.pruned.size > 0 ? ageMs : 0);
    this.weight = weight;
  }

  /** Whether the proposal has stood for the period. */
  get isDue(): boolean {
    return this.proposal.pruned.size > 0 && this.ageMs >= this.periodMs;
  }

  /** Lets time pass, and makes or amends the proposal (mesh-R4). */
  advance(elapsedMs: number, wallMs: number, replica: Replica, members: Members): void {
    this.ageMs += elapsedMs;
    this.weight += elapsedMs * members.size;
    // An actor from a clock that is far ahead would move the horizon beyond the birth of new members.
    const isAbsent = (actor: Actor): boolean =>
      !members.has(actor) && bornMs(actor) < wallMs + this.periodMs / 2;
    if (this.proposal.pruned.size > 0) return this.amend(replica, members, isAbsent);
    const absent = this.ageMs < this.waitMs ? [] : replica.actors.filter(isAbsent);
    if (absent.length === 0) return;
    const pruned = VersionVector.of(absent.map((actor) => [actor, replica.counterOf(actor)]));
    this.propose(replica.generation, pruned, [...replica.actors, ...members.keys()]);
  }

  /** Whether this proposal wins over another one. */
  outranks(round: number, id: number): boolean {
    return (this.proposal.round - round || this.proposal.id - id) > 0;
  }

  adopt(proposal: Generation, ageMs: number): void {
    this.proposal = proposal;
    this.ageMs = ageMs;
  }

  /** What a replica does with the state of another one, which has the weight `weight` (mesh-R7). */
  decide(replica: Replica, theirs: Snapshot, weight: number): "join" | "rebase" | "ignore" {
    const { generation: mine } = replica;
    const { generation } = theirs;
    if (generation.id === mine.id) return "join";
    const [isLater, isEarlier] = [follows(generation, mine), follows(mine, generation)];
    if (isLater && keepsAll(generation, replica.version)) return "join";
    if (isEarlier && keepsAll(mine, theirs.version)) return "ignore";
    // The weights of equal sides overtake each other with each tick. So a pruning, or else the higher id, has a head start.
    const favour = Number(isLater) - Number(isEarlier) || Math.sign(generation.id - mine.id);
    const lead = weight - this.weight + (favour * this.periodMs) / 2;
    return (lead || favour) > 0 ? "rebase" : "ignore";
  }

  /** An amendment adds no actor, so members that come and go cannot delay the pruning for ever. */
  private amend(replica: Replica, members: Members, isAbsent: (actor: Actor) => boolean): void {
    const { proposal } = this;
    const { generation } = replica;
    // The last changes of an actor may have been lost with the member that made the proposal.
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
