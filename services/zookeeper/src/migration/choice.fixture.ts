/**
 * Tries every order in which the servers of an ensemble can choose states and found clusters. The model keeps of the
 * admission process only what its rule A1 promises: the servers with one state agree on at most one cluster identity,
 * which lists a majority, and only the disks in it vote.
 */

import assert from "node:assert/strict";

import { chooseState, type ConvertedState, type Situation } from "./choice.ts";

/** The founding among the servers with one state. Each set of servers is a bit mask. */
interface Founding {
  /** The disks that have entered the founders' view. They stay in it, even if their servers take another state. */
  readonly met: number;
  /** The view that has become the cluster identity, or 0. */
  readonly clusterIdentity: number;
  /** The servers that have ever stored the cluster identity. Each of them may have voted. */
  readonly stored: number;
}

interface World {
  /** The zxid of each running server's state, which is also the index of its founding. */
  readonly zxids: readonly number[];
  readonly foundings: readonly Founding[];
}

type Choose = (situation: Situation) => ConvertedState | undefined;

export const stateOf = (zxid: number): ConvertedState => ({ zxid, epoch: 1, hash: "" });
const has = (mask: number, id: number): boolean => (mask >> id) % 2 === 1;
const idsIn = (mask: number): number[] => [0, 1, 2, 3, 4].filter((id) => has(mask, id));

/** Yields the worlds after each step of one server, and whether that step is bound to happen sooner or later. */
function* stepsOf(world: World, id: number, founders: number, choose: Choose): Iterable<[World, boolean]> {
  const { zxids, foundings } = world;
  const zxid = zxids[id]!;
  const founding = foundings[zxid]!;
  const { met, clusterIdentity, stored } = founding;
  const change = (changes: Partial<Founding>): World => {
    return { zxids, foundings: foundings.map((each) => (each === founding ? { ...each, ...changes } : each)) };
  };
  if (clusterIdentity !== 0) yield [change({ stored: stored | (1 << id) }), true];
  else if (!has(met, id)) yield [change({ met: met | (1 << id) }), true];
  // A disk may have agreed to the view just before its server took another state, but nobody can count on that.
  else if (2 * idsIn(met).length > founders) {
    yield [change({ clusterIdentity: met, stored: 1 << id }), idsIn(met).every((each) => zxids[each] === zxid)];
  }
  const hasCluster = has(stored, id);
  const partners = idsIn(has(met, id) || hasCluster ? met : 0).map(String);
  const everybody = 2 ** zxids.length - 1 - (1 << id);
  // Any of the other servers may fail to answer, or to send its tree.
  for (let heard = everybody; heard > 0; heard = (heard - 1) & everybody) {
    const reports = new Map(idsIn(heard).map((each) => [`${each}`, stateOf(zxids[each]!)]));
    const chosen = choose({ own: stateOf(zxid), founders, hasCluster, partners, reports });
    if (chosen === undefined) continue;
    yield [{ foundings, zxids: zxids.map((each, i) => (i === id ? chosen.zxid : each)) }, heard === everybody];
  }
}

/**
 * Asserts that a majority always comes to serve one tree with all committed writes, and that a minority serves none.
 * @param start - The last zxid in the files of each server that runs. The other founders are dead.
 */
export function explore(founders: number, start: readonly number[], choose: Choose = chooseState): void {
  const isMajority = (ids: readonly unknown[]): boolean => 2 * ids.length > founders;
  const keyOf = ({ zxids, foundings }: World): string =>
    zxids.join("") + foundings.map(({ met, clusterIdentity, stored }) => `${met},${clusterIdentity},${stored}`).join();
  const first = { zxids: start, foundings: [0, 1, 2].map(() => ({ met: 0, clusterIdentity: 0, stored: 0 })) };
  const worlds = new Map<string, World>([[keyOf(first), first]]);
  for (const [key, world] of worlds) {
    const votersOf = (zxid: number): number[] =>
      idsIn(world.foundings[zxid]!.clusterIdentity & world.foundings[zxid]!.stored);
    const serving = [0, 1, 2].filter((zxid) => isMajority(votersOf(zxid)));
    assert.ok(serving.length <= 1, "two trees serve");
    for (const zxid of serving) {
      assert.ok(isMajority(start.filter((each) => each <= zxid)), "a committed write may be lost");
      assert.ok(isMajority(votersOf(zxid).filter((id) => world.zxids[id] === zxid)), "the voters have left");
    }
    let mustMove = false;
    for (const id of start.keys()) {
      for (const [next, isCertain] of stepsOf(world, id, founders, choose)) {
        const nextKey = keyOf(next);
        mustMove ||= isCertain && nextKey !== key;
        if (!worlds.has(nextKey)) worlds.set(nextKey, next);
      }
    }
    assert.ok(mustMove || serving.length === Number(isMajority(start)), "no leader is elected");
  }
}

/** All ways, apart from their order, in which `count` servers can have the zxids from `lowest` to 2. */
export function startsOf(count: number, lowest: number = 0): number[][] {
  if (count === 0) return [[]];
  const zxids = [0, 1, 2].filter((zxid) => zxid >= lowest);
  return zxids.flatMap((zxid) => startsOf(count - 1, zxid).map((rest) => [zxid].concat(rest)));
}
