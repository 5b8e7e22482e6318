/**
 * Dense position identifiers for lists: between any two there is another one. Each is a string, and sorting the strings
 * gives the order of the list. Positions are self-contained, so removed elements leave no tombstones.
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
 */

import { type Dot } from "@quorate/clocks";

/** Where a path continues after a step: in the element's left sublist, nowhere, or in its right sublist. */
const LEFT = "0";
const HERE = "1";
const RIGHT = "2";

/** One step of a path. Its fields are written, and therefore sorted, in this order. */
interface Step {
  readonly rank: number;
  /** The actor that owns the branch, with colons escaped. */
  readonly owner: string;
  /** The counter of the dot with which the owner started the branch. */
  readonly start: number;
  /**
   * The element's place on the branch: how far the owner's counter had advanced since `start`, negated for an insertion
   * at the front. Counters only grow, so a new offset lies beyond all earlier ones, also those of removed elements.
   */
  readonly offset: number;
  readonly side: string;
}

/**
 * Creates a position between two neighbours. It is at most one step longer than the path to where they part.
 *
 * @param left - The position before, `undefined` at the start.
 * @param right - The position after, `undefined` at the end.
 * @param dot - The dot of the insertion or move. It makes the position unique, so it must not be used for another one.
 */
export function between(left: string | undefined, right: string | undefined, dot: Dot): string {
  const [lefts, rights] = [parse(left ?? "")!, parse(right ?? "")!];
  let depth = 0;
  while (continueTogether(lefts[depth], rights[depth])) depth++;
  const shared = lefts.slice(0, depth);
  const [before, after] = [lefts[depth], rights[depth]];
  if (before === undefined || after === undefined || hasRoom(before, after, dot)) {
    return format([...shared, stepBetween(before, after, dot)]);
  }
  // Go one level down along one neighbour's path. The new element is at an end of that sublist, where there is room.
  if (followsRight(before, after)) {
    const side = after.side === HERE ? LEFT : after.side;
    return format([...shared, { ...after, side }, stepBetween(undefined, rights[depth + 1], dot)]);
  }
  const side = before.side === HERE ? RIGHT : before.side;
  return format([...shared, { ...before, side }, stepBetween(lefts[depth + 1], undefined, dot)]);
}

/** Whether a received string is a valid position. */
export function isPosition(text: string): boolean {
  return text !== "" && parse(text) !== undefined;
}

/** Whether two steps in one list lead into the same sublist. */
function continueTogether(a: Step | undefined, b: Step | undefined): boolean {
  if (a === undefined || b === undefined) return false;
  return isSameBranch(a, b) && a.offset === b.offset && a.side === b.side && a.side !== HERE;
}

function isSameBranch(a: Step, b: Step): boolean {
  return a.rank === b.rank && a.owner === b.owner && a.start === b.start;
}

/** Whether the dot's actor can put an element between two others of one list, without going into a sublist. */
function hasRoom(before: Step, after: Step, dot: Dot): boolean {
  if (isSameBranch(before, after)) return false;
  return isOwn(before, dot) || isOwn(after, dot) || before.rank + 1 < after.rank;
}

/** Extends a neighbour's branch if the dot's actor owns it, and otherwise starts a new branch. */
function stepBetween(before: Step | undefined, after: Step | undefined, dot: Dot): Step {
  if (before !== undefined && isOwn(before, dot)) return { ...before, offset: dot.counter - before.start, side: HERE };
  if (after !== undefined && isOwn(after, dot)) return { ...after, offset: after.start - dot.counter, side: HERE };
  const rank = before !== undefined ? before.rank + 1 : after !== undefined ? after.rank - 1 : 0;
  return { rank, owner: ownerOf(dot), start: dot.counter, offset: 0, side: HERE };
}

/** Whether a new element that has no room between two steps goes below the right one, and not below the left one. */
function followsRight(before: Step, after: Step): boolean {
  if (!isSameBranch(before, after)) return false;
  // Both paths pass the same element. If the left one ends there, the right one leads into its right sublist.
  if (before.offset === after.offset) return before.side === HERE;
  // Choose the newer element. It may be part of the current run, while others may be inserting below the older one.
  return Math.abs(after.offset) > Math.abs(before.offset);
}

function isOwn(step: Step, dot: Dot): boolean {
  return step.owner === ownerOf(dot);
}

function ownerOf({ actor }: Dot): string {
  return actor.replaceAll(/[%:]/g, (special) => (special === "%" ? "%p" : "%c"));
}

/** Writes a path. To keep it short, a step leaves out its owner if the previous step has the same one. */
function format(steps: readonly Step[]): string {
  const texts = steps.map(({ rank, owner, start, offset, side }, depth) => {
    const name = owner === steps[depth - 1]?.owner ? "" : owner;
    return `${integerText(rank)}${name}:${integerText(start)}${integerText(offset)}${side}`;
  });
  return texts.join("");
}

/** Splits a position into its steps. It returns `undefined` for a text that {@link format} cannot have written. */
function parse(text: string): readonly Step[] | undefined {
  const steps: Step[] = [];
  let at = 0;
  const readInteger = (): number => {
    const from = at;
    at += 1 + Math.abs(text.charCodeAt(at) - ZERO);
    return integerOf(text.slice(from, at));
  };
  while (at < text.length) {
    const rank = readInteger();
    const colon = text.indexOf(":", at);
    const [name, previous] = [text.slice(at, colon), steps.at(-1)?.owner ?? ""];
    if (colon < 0 || name === previous) return undefined;
    at = colon + 1;
    const [start, offset, side] = [readInteger(), readInteger(), text.charAt(at++)];
    if (Number.isNaN(rank + start + offset)) return undefined;
    if (at === text.length ? side !== HERE : side !== LEFT && side !== RIGHT) return undefined;
    steps.push({ rank, owner: name || previous, start, offset, side });
  }
  return steps;
}

/**
 * An integer starts with a letter that tells its sign and its number of digits. `n` is zero, which has no digits. `o`,
 * `p`, … mean a positive integer of 1, 2, … digits, and `m`, `l`, … a negative one.
 */
const ZERO = "n".charCodeAt(0);

/** Integers with more digits are rejected, so they stay below 2^53. */
const MAX_DIGITS = 10;

/** Formats an integer as a string that sorts like the number. Its digits are in base 36, and complemented if it is negative. */
function integerText(value: number): string {
  const digits = value === 0 ? "" : Math.abs(value).toString(36);
  if (value >= 0) return String.fromCharCode(ZERO + digits.length) + digits;
  return String.fromCharCode(ZERO - digits.length) + complement(digits);
}

/** The inverse of {@link integerText}. It returns NaN for any other text. */
function integerOf(text: string): number {
  const digits = text.slice(1);
  if (digits.length > MAX_DIGITS) return NaN;
  const value = text.charCodeAt(0) < ZERO ? -parseInt(complement(digits), 36) : parseInt(digits || "0", 36);
  return integerText(value) === text ? value : NaN;
}

function complement(digits: string): string {
  return digits.replaceAll(/./g, (digit) => (35 - parseInt(digit, 36)).toString(36));
}
