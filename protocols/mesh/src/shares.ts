/**
 * The value of a counter's entry, which is a PN-counter (Shapiro et al., 2011): each actor has a _share_, the sum of
 * its own increments. Only that actor changes it, so two replicas can merge their values without counting twice.
 *
 * The value is kept as text, such as `5,b:2,c:-1`. It begins with the share of the actor that created the entry, whose
 * name is already in the entry's dot. When other actors are pruned, their shares are added up under the empty name.
 */

import type { Actor } from "@quorate/clocks";

import type { Entry } from "./change.ts";

const PRUNED = "";

export function sumOf({ value }: Entry): number {
  let sum = 0;
  for (const share of value.split(",")) sum += Number(share.slice(share.indexOf(":") + 1));
  return sum;
}

/** Adds to one actor's share. This runs for every increment on every member, so it does not parse the other shares. */
export function addTo(value: string, creator: Actor, actor: Actor, amount: number): string {
  const label = actor === creator ? "" : `,${actor}:`;
  const at = value.indexOf(label);
  if (at < 0) return `${value}${label}${amount}`;
  const start = at + label.length;
  const comma = value.indexOf(",", start);
  const end = comma < 0 ? value.length : comma;
  const share = Number(value.slice(start, end)) + amount;
  return `${value.slice(0, start)}${share}${value.slice(end)}`;
}

/** Merges two replicas' copies of one entry. Each share comes from the replica that has more of its actor's changes. */
export function mergeShares(mine: Entry, theirs: Entry, isNewerThere: (actor: Actor) => boolean): Entry {
  const isTheirs = (actor: Actor): boolean => actor === PRUNED || isNewerThere(actor);
  return withShares(mine, [
    ...sharesOf(mine).filter(([actor]) => !isTheirs(actor)),
    ...sharesOf(theirs).filter(([actor]) => isTheirs(actor)),
  ]);
}

/** Adds up the shares of pruned actors, so that their names are no longer stored. The sum does not change. */
export function foldShares(entry: Entry, isPruned: (actor: Actor) => boolean): Entry {
  const folded = new Map<Actor, number>();
  for (const [actor, share] of sharesOf(entry)) {
    const name = actor !== entry.dot.actor && isPruned(actor) ? PRUNED : actor;
    folded.set(name, (folded.get(name) ?? 0) + share);
  }
  return withShares(entry, [...folded]);
}

type Share = readonly [actor: Actor, sum: number];

function sharesOf({ dot, value }: Entry): Share[] {
  return value.split(",").map((share) => {
    const colon = share.indexOf(":");
    return [colon < 0 ? dot.actor : share.slice(0, colon), Number(share.slice(colon + 1))];
  });
}

function withShares(entry: Entry, shares: readonly Share[]): Entry {
  const creator = shares.find(([actor]) => actor === entry.dot.actor);
  const others = shares.filter((share) => share !== creator).map(([actor, sum]) => `${actor}:${sum}`);
  return { ...entry, value: [creator?.[1] ?? 0, ...others].join(",") };
}
