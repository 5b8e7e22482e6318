/**
 * A _generation_ states which actors have been pruned, in a size that does not grow with their number.
 *
 * An actor is one run of a process, and its name begins with its start time. A generation has a
 * _horizon_. All actors that started up to that time are pruned, except those that the generation lists. Clocks need
 * not agree, because all replicas compare the same names with the same horizon.
 */

import { type Actor, VersionVector } from "@quorate/clocks";
import { fingerprint } from "@quorate/kernel";

export interface Generation {
  /** A hash of the other fields. */
  readonly id: number;
  /** The id of the generation before it. */
  readonly parent: number;
  /**
   * The round in which this set of pruned actors was proposed. Of two competing proposals with the same `parent`, the
   * later round wins.
   */
  readonly round: number;
  readonly horizonMs: number;
  /** The exceptions to `horizonMs`: actors that started at or before that time, but are not pruned. */
  readonly kept: { readonly [actor: Actor]: true };
  /**
   * The actors that this generation newly prunes, compared with its parent. Each has the counter of its last change
   * that stays in the data.
   */
  readonly pruned: VersionVector;
}

export const FIRST: Generation = Object.freeze({
  id: 0,
  parent: 0,
  round: 0,
  horizonMs: 0,
  kept: keptOf([]),
  pruned: VersionVector.empty,
});

export function actorStartedAt(wallMs: number, nonce: number): Actor {
  return `${Math.floor(wallMs).toString(36)}-${nonce.toString(36)}`;
}

export function startMsOf(actor: Actor): number {
  return Number.parseInt(actor, 36);
}

export function isPruned({ horizonMs, kept }: Generation, actor: Actor): boolean {
  return startMsOf(actor) <= horizonMs && kept[actor] !== true;
}

export function keptOf(actors: readonly Actor[]): Generation["kept"] {
  return Object.freeze(Object.fromEntries(actors.map((actor) => [actor, true] as const)));
}

/**
 * Builds the next generation, which is the next set of pruned actors after `parent`. It adds the actors in `pruned`,
 * and keeps all other `known` actors.
 */
export function successor(
  parent: Generation,
  round: number,
  pruned: VersionVector,
  known: readonly Actor[],
): Generation {
  const horizonMs = pruned.actors.reduce((ms, actor) => Math.max(ms, startMsOf(actor)), parent.horizonMs);
  const kept = keptOf(
    known.filter((actor) => startMsOf(actor) <= horizonMs && pruned.get(actor) === 0 && !isPruned(parent, actor)),
  );
  const id = fingerprint([parent.id, round, kept, pruned.actors, pruned.counters]);
  return Object.freeze({ id, parent: parent.id, round, horizonMs, kept, pruned });
}

/**
 * Whether `later` is known to descend from `earlier`, where each is a set of pruned actors. If so, `later` prunes all
 * actors that `earlier` prunes, and keeps the same changes from each. It may prune further actors.
 */
export function follows(later: Generation, earlier: Generation): boolean {
  return later.id !== earlier.id && (later.parent === earlier.id || earlier.id === FIRST.id);
}

/**
 * Whether a replica at this version can adopt `generation` without losing changes. It cannot if it has more changes
 * from a pruned actor than the generation keeps.
 */
export function keepsAll(generation: Generation, { actors, counters }: VersionVector): boolean {
  return actors.every((actor, at) => !isPruned(generation, actor) || counters[at]! <= generation.pruned.get(actor));
}
