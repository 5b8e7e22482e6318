/**
 * The logical clocks in the protocol comparison. For each, it measures the size of a message's timestamp after every
 * node has had events.
 */

import {
  HybridClock,
  hybridCodec,
  intervalCodec,
  IntervalStamp,
  LamportClock,
  lamportCodec,
  noDisk,
  VersionVector,
  versionVectorCodec,
} from "@quorate/clocks";
import { encode } from "@quorate/kernel";

export interface Clock {
  readonly name: string;
  readonly stampBytes: (nodes: number) => number;
}

const WALL_MS = 1_700_000_000_000;

export const CLOCKS: readonly Clock[] = [
  { name: "Lamport clock", stampBytes: (nodes) => encode(lamportCodec, new LamportClock(`n${nodes}`).tick()).length },
  {
    name: "Hybrid logical clock",
    stampBytes: (nodes) => encode(hybridCodec, new HybridClock(`n${nodes}`).tick(WALL_MS, noDisk)).length,
  },
  {
    name: "Vector clock",
    stampBytes(nodes) {
      const events = Array.from({ length: nodes }, (_, i) => [`n${i + 1}`, eventsOf(i)] as const);
      return encode(versionVectorCodec, VersionVector.of(events)).length;
    },
  },
  {
    name: "Interval tree clock",
    stampBytes: (nodes) => encode(intervalCodec, afterEvents(IntervalStamp.seed, 0, nodes).peek()).length,
  },
];

/**
 * Returns how many events a node should have. Nodes get different numbers, because equal ones would let an interval
 * tree clock compress its timestamp unrealistically well.
 */
function eventsOf(node: number): number {
  return 1 + (node % 2);
}

/**
 * Builds an interval tree clock's timestamp for `count` nodes, numbered from `first`. It forks `stamp` into one part
 * per node, adds each node's events, and joins the parts again.
 */
function afterEvents(stamp: IntervalStamp, first: number, count: number): IntervalStamp {
  if (count === 1) return eventsOf(first) === 1 ? stamp.event() : stamp.event().event();
  const [left, right] = stamp.fork();
  const half = count >> 1;
  return afterEvents(left, first, half).join(afterEvents(right, first + half, count - half));
}
