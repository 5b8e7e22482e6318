/**
 * Interval tree clocks (Almeida, Baquero and Fonte, _Interval tree clocks_, 2008) track causality among participants
 * that have no names. A stamp has two components. Its identity (the paper's _id_) is a part of the interval [0, 1), and
 * its event tree is a function from that interval to integers. `fork` splits the identity in two, `join` combines two
 * stamps, and `event` raises the function somewhere within the stamp's own part.
 *
 * Nobody has to assign names, and a participant that leaves returns its part with a join. In exchange, a stamp must
 * exist only once (clocks-C6). Two copies of a stamp, say from a restored backup or a duplicated message, own the same
 * part and silently corrupt the order. The error shows only if the two are joined.
 *
 * Stamps are immutable and always in normal form.
 */

import { type Order, orderOf } from "./actor.ts";
import { ClockError, countable } from "./errors.ts";

/** A part of the interval [0, 1): nothing (0), all of it (1), or a part of each of its two halves. */
export type Identity = 0 | 1 | readonly [left: Identity, right: Identity];

/** An event tree, which is a function on [0, 1): either a constant, or `base` plus one function on each half. */
export type Events = number | readonly [base: number, left: Events, right: Events];

/**
 * The most nested pairs that an identity may have, so that no operation overflows the stack. A fork adds at most one,
 * and joins remove them. An event tree is never deeper than the identities that have raised it.
 */
export const MAX_DEPTH = 1000;

/**
 * A stamp of an interval tree clock, for participants without names. Immutable.
 *
 * @example
 * const [here, there] = IntervalStamp.seed.fork();
 * here.event().compare(there.event()); // "concurrent"
 */
export class IntervalStamp {
  readonly identity: Identity;
  readonly events: Events;

  constructor(identity: Identity, events: Events) {
    this.identity = identity;
    this.events = events;
  }

  /** The initial stamp, which owns the whole interval. A system uses it once, and forks all other stamps from it. */
  static readonly seed: IntervalStamp = new IntervalStamp(1, 0);

  /**
   * Divides the identity in two. The original stamp must not be used afterwards.
   * @throws ClockError `overflow` if the identity has already been halved 1,000 times
   */
  fork(): readonly [IntervalStamp, IntervalStamp] {
    const [left, right] = split(this.identity, 0);
    return [new IntervalStamp(left, this.events), new IntervalStamp(right, this.events)];
  }

  /** Returns an anonymous stamp to send in a message. It has the same events but no identity. */
  peek(): IntervalStamp {
    return new IntervalStamp(0, this.events);
  }

  /** Adds an event. @throws ClockError `anonymous` without an identity, or `overflow` */
  event(): IntervalStamp {
    if (this.identity === 0)
      throw new ClockError(
        "anonymous",
        "this stamp owns no part of the identity: fork a stamp for each source of events",
      );
    const filled = fill(this.identity, this.events);
    if (!sameEvents(filled, this.events)) return new IntervalStamp(this.identity, filled);
    return new IntervalStamp(this.identity, grow(this.identity, this.events).events);
  }

  /**
   * Combines the identities and events of two stamps. Use it to undo a fork or to receive a message.
   * @throws ClockError `overlap` for overlapping identities
   */
  join(other: IntervalStamp): IntervalStamp {
    return new IntervalStamp(sum(this.identity, other.identity), joinEvents(this.events, other.events));
  }

  /** Whether all events of `other` are included here. */
  includes(other: IntervalStamp): boolean {
    return leq(other.events, 0, this.events, 0);
  }

  compare(other: IntervalStamp): Order {
    return orderOf(other.includes(this), this.includes(other));
  }

  /** The JSON form: identity and events as nested arrays. */
  toJSON(): readonly [Identity, Events] {
    return [this.identity, this.events];
  }
}

function split(identity: Identity, depth: number): readonly [Identity, Identity] {
  if (identity === 0) return [0, 0];
  if (identity === 1) {
    if (depth >= MAX_DEPTH) {
      const advice = "fork the stamps of other participants too, and join those of participants that have left";
      throw new ClockError("overflow", `this stamp's identity has been halved ${MAX_DEPTH} times: ${advice}`);
    }
    return [
      [1, 0],
      [0, 1],
    ];
  }
  const [left, right] = identity;
  if (left === 0) {
    const [a, b] = split(right, depth + 1);
    return [
      [0, a],
      [0, b],
    ];
  }
  if (right === 0) {
    const [a, b] = split(left, depth + 1);
    return [
      [a, 0],
      [b, 0],
    ];
  }
  return [
    [left, 0],
    [0, right],
  ];
}

function sum(a: Identity, b: Identity): Identity {
  if (a === 0) return b;
  if (b === 0) return a;
  if (a === 1 || b === 1) {
    throw new ClockError("overlap", "two stamps own the same part: one is a copy and must not be used");
  }
  return normalIdentity(sum(a[0], b[0]), sum(a[1], b[1]));
}

/** Builds an identity from its two halves, in normal form. */
export function normalIdentity(left: Identity, right: Identity): Identity {
  if (left === 0 && right === 0) return 0;
  if (left === 1 && right === 1) return 1;
  return [left, right];
}

function base(events: Events): number {
  return typeof events === "number" ? events : events[0];
}

function highest(events: Events): number {
  if (typeof events === "number") return events;
  return events[0] + Math.max(highest(events[1]), highest(events[2]));
}

function raise(events: Events, by: number): Events {
  if (by === 0) return events;
  if (typeof events === "number") return events + by;
  return [events[0] + by, events[1], events[2]];
}

/**
 * Builds an event tree in normal form: one child of every node has base 0, and two equal constant children collapse
 * into a leaf.
 */
export function normalEvents(n: number, left: Events, right: Events): Events {
  if (typeof left === "number" && left === right) return n + left;
  const least = Math.min(base(left), base(right));
  return [n + least, raise(left, -least), raise(right, -least)];
}

function joinEvents(a: Events, b: Events): Events {
  if (typeof a === "number" && typeof b === "number") return Math.max(a, b);
  const left: Exclude<Events, number> = typeof a === "number" ? [a, 0, 0] : a;
  const right: Exclude<Events, number> = typeof b === "number" ? [b, 0, 0] : b;
  if (left[0] > right[0]) return joinEvents(right, left);
  const by = right[0] - left[0];
  return normalEvents(left[0], joinEvents(left[1], raise(right[1], by)), joinEvents(left[2], raise(right[2], by)));
}

/** Whether `a` plus `x` is at most `b` plus `y` everywhere. */
function leq(a: Events, x: number, b: Events, y: number): boolean {
  if (typeof a === "number") return a + x <= base(b) + y;
  const [n, left, right] = a;
  if (typeof b === "number") {
    return n + x <= b + y && leq(left, n + x, b, y) && leq(right, n + x, b, y);
  }
  const [m, otherLeft, otherRight] = b;
  return n + x <= m + y && leq(left, n + x, otherLeft, m + y) && leq(right, n + x, otherRight, m + y);
}

/**
 * The paper's `fill`: tries to record an event by simplifying the event tree. It raises values only in the part of the
 * interval that `identity` owns, and only up to values that the tree already contains.
 */
function fill(identity: Identity, events: Events): Events {
  if (identity === 0 || typeof events === "number") return events;
  if (identity === 1) return highest(events);
  const [n, left, right] = events;
  if (identity[0] === 1) {
    const filled = fill(identity[1], right);
    return normalEvents(n, Math.max(highest(left), base(filled)), filled);
  }
  if (identity[1] === 1) {
    const filled = fill(identity[0], left);
    return normalEvents(n, filled, Math.max(highest(right), base(filled)));
  }
  return normalEvents(n, fill(identity[0], left), fill(identity[1], right));
}

/**
 * The penalty for recording an event in a way that adds a node to the event tree. It outweighs any depth, so `grow`
 * prefers to increment an existing node.
 */
const NEW_NODE = MAX_DEPTH;

/**
 * The paper's `grow`: raises the event tree by 1 at the cheapest point of the owned interval. It prefers a point that
 * needs no new node, and then one close to the root.
 */
function grow(identity: Identity, events: Events): { readonly events: Events; readonly cost: number } {
  if (identity === 1 && typeof events === "number") {
    return { events: countable(events + 1), cost: 0 };
  }
  if (typeof events === "number") {
    const grown = grow(identity, [events, 0, 0]);
    return { events: grown.events, cost: grown.cost + NEW_NODE };
  }
  const [n, left, right] = events;
  const [mineLeft, mineRight]: readonly [Identity, Identity] =
    typeof identity === "number" ? [identity, identity] : identity;
  if (mineLeft === 0) {
    const grown = grow(mineRight, right);
    return { events: [n, left, grown.events], cost: grown.cost + 1 };
  }
  const grownLeft = grow(mineLeft, left);
  if (mineRight !== 0) {
    const grownRight = grow(mineRight, right);
    if (grownRight.cost <= grownLeft.cost) {
      return { events: [n, left, grownRight.events], cost: grownRight.cost + 1 };
    }
  }
  return { events: [n, grownLeft.events, right], cost: grownLeft.cost + 1 };
}

function sameEvents(a: Events, b: Events): boolean {
  if (typeof a === "number" || typeof b === "number") return a === b;
  return a === b || (a[0] === b[0] && sameEvents(a[1], b[1]) && sameEvents(a[2], b[2]));
}
