/**
 * Dense position identifiers for lists: between any two there is another one. A position can be compared
 * with any other without knowing the rest of the list, so removed elements leave no tombstones.
 *
 * As in Fugue (Weidner and Kleppmann, _The art of the Fugue: minimizing interleaving in collaborative text editing_,
 * 2023), the elements form a tree, in which each has a sublist on its left and one on its right. A position is the path
 * from the top-level list to an element. Each of these lists consists of _branches_:
 *
 * - A branch belongs to the actor that started it. Only that actor extends it, at either end. So an actor's run of
 *   insertions stays together, whatever others insert concurrently.
 * - Branches are sorted by an integer, their _rank_. To insert beyond another actor's branch, an actor starts its own
 *   with the next rank. So there is always room at both ends of a list, and only an insertion between two elements
 *   may have to go down into a sublist.
 *
 * A new position depends only on its neighbours and on the dot of its insertion. A replica therefore makes the same
 * positions whether or not it has been reloaded.
 *
 * Paths can get long. If a to-do list keeps its finished items below the open ones, each item adds a step at the
 * boundary between the two. So a position holds only its last step, and points to its parent for the rest. Positions
 * share their ancestors both in memory (`position-table.ts`) and in a message (`position-codec.ts`).
 */

import { type Actor, compareActors, type Dot } from "@quorate/clocks";

/** The two sublists of an element. The element itself sorts between them, as 0. */
export const LEFT = -1;
export const RIGHT = 1;
type Side = typeof LEFT | typeof RIGHT;

/** The limit of ranks in both directions. An insertion moves a rank by one, so only forged positions come near it. */
export const MAX_RANK: number = 2 ** 48;

/** The last step of a path. Steps with the same parent are sorted by their other fields, in this order. */
export interface Step {
  /** The element in whose sublist the step lies, or `undefined` in the top-level list. */
  readonly parent: Position | undefined;
  /** Which of the parent's sublists the step lies in. The top-level list counts as `LEFT`. */
  readonly side: Side;
  readonly rank: number;
  /** The actor that owns the branch. */
  readonly owner: Actor;
  /** The counter of the dot with which the owner started the branch. */
  readonly start: number;
  /**
   * The element's place on the branch: how far the owner's counter had advanced since `start`, negated for an insertion
   * at the front. Counters only grow, so a new offset lies beyond all earlier ones, also those of removed elements.
   */
  readonly offset: number;
}

/** A leaf's item that holds a position, namely the target of a move in a list or a tree. */
export interface Positioned {
  readonly place: Position;
}

/** A step that a `PositionTable` has interned. It is frozen, so that copies of a replica share it (K2). */
export class Position implements Step {
  readonly parent: Position | undefined;
  readonly side: Side;
  readonly rank: number;
  readonly owner: Actor;
  readonly start: number;
  readonly offset: number;
  /** The number of ancestors. */
  readonly depth: number;
  /** Identifies the position within its table. It is never sent, and has no effect on the order. */
  readonly serial: number;
  /** Hidden from the kernel's `fingerprint`, which would take exponential time to follow both this and `parent`. */
  readonly #jump: Position;

  constructor({ parent, side, rank, owner, start, offset }: Step, serial: number) {
    this.parent = parent;
    this.side = side;
    this.rank = rank;
    this.owner = owner;
    this.start = start;
    this.offset = offset;
    this.depth = parent === undefined ? 0 : parent.depth + 1;
    this.serial = serial;
    this.#jump = parent === undefined ? this : jumpBelow(parent);
    Object.freeze(this);
  }

  /**
   * A shortcut to an ancestor, with which any ancestor can be reached in a logarithmic number of hops (Myers, _An
   * applicative random-access stack_, 1983). A top-level position jumps to itself.
   */
  get jump(): Position {
    return this.#jump;
  }

  /** A replica compares items by their JSON text. The serial stands in for the path, which could overflow the stack. */
  toJSON(): number {
    return this.serial;
  }
}

/** Chooses the jump of a parent's children. If the parent's next two jumps are equally long, it spans them both. */
function jumpBelow(parent: Position): Position {
  const { jump } = parent;
  return parent.depth - jump.depth === jump.depth - jump.jump.depth ? jump.jump : parent;
}

/**
 * Returns a negative number if `a` comes before `b` in the list, and 0 if they are equal. It takes O(log depth) hops.
 */
export function comparePositions(a: Position, b: Position): number {
  if (a === b) return 0;
  let x = ancestorAt(a, b.depth);
  let y = ancestorAt(b, a.depth);
  // One position lies in a sublist of the other, so the side of that sublist decides.
  if (x === y) return x === b ? ancestorAt(a, b.depth + 1).side : -ancestorAt(b, a.depth + 1).side;
  while (x.parent !== y.parent) {
    const canJump = x.jump !== y.jump;
    x = canJump ? x.jump : x.parent!;
    y = canJump ? y.jump : y.parent!;
  }
  // Two objects can stand for the same step, if a cached order still holds a position that the table has dropped.
  return compareSteps(x, y) || comparePaths(pathTo(a), pathTo(b));
}

/** Returns the ancestor at a depth, or the position itself if it is no deeper than that. */
function ancestorAt(position: Position, depth: number): Position {
  let at = position;
  while (at.depth > depth) at = at.jump.depth >= depth ? at.jump : at.parent!;
  return at;
}

function compareSteps(a: Step, b: Step): number {
  return (
    a.side - b.side || a.rank - b.rank || compareActors(a.owner, b.owner) || a.start - b.start || a.offset - b.offset
  );
}

function comparePaths(a: readonly Step[], b: readonly Step[]): number {
  for (let depth = 0; ; depth++) {
    const [x, y] = [a[depth], b[depth]];
    if (x === undefined || y === undefined) return (x?.side ?? 0) - (y?.side ?? 0);
    const order = compareSteps(x, y);
    if (order !== 0) return order;
  }
}

/** Returns a position's ancestors from the top down, followed by the position itself. */
export function pathTo(position: Position | undefined): readonly Position[] {
  const upwards: Position[] = [];
  for (let at = position; at !== undefined; at = at.parent) upwards.push(at);
  return upwards.toReversed();
}

/** The counter of the dot with which the owner created a step. */
export function counterAt({ start, offset }: Step): number {
  return start + Math.abs(offset);
}

/**
 * The key of the list element that was inserted at a position. It names the insertion's dot. The counter's length
 * precedes its digits, so that an actor's keys sort in the order of insertion, in which their steps encode best.
 */
export function elementKey(position: Position): string {
  const digits = counterAt(position).toString(36);
  return [position.owner, ".", digits.length, digits].join("");
}

/**
 * Chooses the step to a new position between two neighbours, which must be in the same table. The new position is at
 * most one level below the place where their paths part.
 *
 * @param left - The position before, `undefined` at the start.
 * @param right - The position after, `undefined` at the end.
 * @param dot - The dot of the insertion or move. It makes the position unique, so it must not be used for another one.
 */
export function between(left: Position | undefined, right: Position | undefined, dot: Dot): Step {
  const depth = lastSharedDepth(left, right);
  const [before, after] = [stepAt(left, depth), stepAt(right, depth)];
  if (before === undefined || after === undefined || hasRoom(before, after, dot)) {
    return stepBetween(before ?? { parent: undefined, side: LEFT }, before, after, dot);
  }
  // Go one level down along one neighbour's path. The new element is at an end of that sublist, where there is room.
  // If both paths pass the same element and the left one ends there, only the right one leads into the gap.
  if (before === after ? before === left : isNewerOnBranch(after, before)) {
    const next = stepAt(right, depth + 1);
    return stepBetween(next ?? { parent: after, side: LEFT }, undefined, next, dot);
  }
  const next = stepAt(left, depth + 1);
  return stepBetween(next ?? { parent: before, side: RIGHT }, next, undefined, dot);
}

/**
 * Returns the greatest depth at which both paths lie in the same sublist. They do so at all lower depths too, which
 * allows a binary search.
 */
function lastSharedDepth(left: Position | undefined, right: Position | undefined): number {
  let [low, high] = [0, Math.min(left?.depth ?? 0, right?.depth ?? 0)];
  while (low < high) {
    const middle = (low + high + 1) >>> 1;
    if (isSameSublist(stepAt(left, middle), stepAt(right, middle))) low = middle;
    else high = middle - 1;
  }
  return low;
}

/** Returns the step of a path at a depth, or `undefined` if the path is shorter. */
function stepAt(position: Position | undefined, depth: number): Position | undefined {
  return position === undefined || position.depth < depth ? undefined : ancestorAt(position, depth);
}

function isSameSublist(a: Step | undefined, b: Step | undefined): boolean {
  return a !== undefined && b !== undefined && a.parent === b.parent && a.side === b.side;
}

function isSameBranch(a: Step, b: Step): boolean {
  return a.rank === b.rank && a.owner === b.owner && a.start === b.start;
}

/** Whether the dot's actor can put an element between two others of one list, without going into a sublist. */
function hasRoom(before: Step, after: Step, dot: Dot): boolean {
  if (isSameBranch(before, after)) return false;
  return isOwn(before, dot) || isOwn(after, dot) || before.rank + 1 < after.rank;
}

/**
 * Within the given sublist, extends a neighbour's branch if the dot's actor owns it, and otherwise starts a new branch.
 */
function stepBetween(
  { parent, side }: Pick<Step, "parent" | "side">,
  before: Step | undefined,
  after: Step | undefined,
  dot: Dot,
): Step {
  const { actor: owner, counter } = dot;
  if (before !== undefined && isOwn(before, dot)) {
    return { parent, side, rank: before.rank, owner, start: before.start, offset: counter - before.start };
  }
  if (after !== undefined && isOwn(after, dot)) {
    return { parent, side, rank: after.rank, owner, start: after.start, offset: after.start - counter };
  }
  const wanted = before !== undefined ? before.rank + 1 : after !== undefined ? after.rank - 1 : 0;
  // Beside a forged rank at the limit, it is better to misplace the element than to save a state that cannot be loaded.
  const rank = Math.abs(wanted) > MAX_RANK ? Math.sign(wanted) * MAX_RANK : wanted;
  return { parent, side, rank, owner, start: counter, offset: 0 };
}

/**
 * Whether `a` was added to the same branch later than `b`. An insertion between the two goes below the newer one,
 * because that may be part of the current run, while other actors may be inserting below the older one.
 */
function isNewerOnBranch(a: Step, b: Step): boolean {
  return isSameBranch(a, b) && counterAt(a) > counterAt(b);
}

/**
 * Whether the dot may extend a step's branch. Extending a forged step from the actor's future would give a wrong key.
 */
function isOwn(step: Step, dot: Dot): boolean {
  return step.owner === dot.actor && counterAt(step) < dot.counter;
}
