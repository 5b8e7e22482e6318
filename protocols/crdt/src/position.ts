/**
 * Dense position identifiers for lists: between any two there is another one. Each is a string, and
 * sorting the strings gives the order of the list.
 *
 * The order is that of Fugue (Weidner and Kleppmann, _The art of the Fugue: minimizing interleaving
 * in collaborative text editing_, 2023): a tree in which an element inserted after another is its
 * right child, and an element inserted before the next one is that one's left child. So concurrent
 * runs at one position do not interleave, forwards or backwards.
 *
 * The string is the path from the root. Each step of the path has a _branch_, an offset on it, and
 * a side:
 *
 * - A branch belongs to one actor, which created it with one dot. The actor extends it after its
 *   last offset and before its first one, so a run of insertions is one branch and its strings stay
 *   short.
 * - The side is the direction in which the path continues: left of the element at that offset, at
 *   the element itself (the end), or right of it.
 *
 * Positions are self-contained: deleted elements leave no tombstones.
 */

import { invariant } from "@quorate/kernel";

const LEFT = "0";
const HERE = "1";
const RIGHT = "2";

interface Step {
  readonly branch: string;
  readonly offset: number;
  readonly side: string;
}

/**
 * The lowest and highest offset in use on a branch, which is a run of list positions created by one actor. Only that
 * actor stores this.
 */
export interface Extent {
  low: number;
  high: number;
}

/** Returns a unique branch name, made from a dot: the actor's name with separators escaped, and the counter. */
export function branchOf(actor: string, counter: number): string {
  const name = actor.replaceAll(/[%:]/g, (special) => (special === "%" ? "%p" : "%c"));
  return `${name}.${offsetText(counter)}`;
}

/**
 * Creates a position between two neighbours.
 *
 * @param left - The position before, `undefined` at the start.
 * @param right - The position after, `undefined` at the end.
 * @param own - The extents of this actor's branches. The one used is updated.
 * @param fresh - Returns the name of a new branch, if one is needed.
 */
export function between(
  left: string | undefined,
  right: string | undefined,
  own: Map<string, Extent>,
  fresh: () => string,
): string {
  const extended = extendRight(left, right, own) ?? extendLeft(left, right, own);
  if (extended !== undefined) return extended;
  const branch = fresh();
  own.set(branch, { low: 0, high: 0 });
  const start = step(branch, 0, HERE);
  const before = right !== undefined && (left === undefined || isBelow(right, left, RIGHT));
  const above = before ? right.slice(0, -1) + LEFT : left === undefined ? "" : left.slice(0, -1) + RIGHT;
  invariant(above.length + start.length <= MAX_POSITION, "a position is at most as long as others accept");
  return above + start;
}

/** Whether the position `text` lies in the subtree on the given side of the position `above`. */
function isBelow(text: string, above: string, side: string): boolean {
  return text.startsWith(above.slice(0, -1) + side);
}

/**
 * Tries to create the new position by extending a branch, which is a run of positions that this actor has created. That
 * keeps the string short. Of this actor's branches on the path to `left`, it takes the deepest one whose next position
 * would still come before `right`.
 */
function extendRight(
  left: string | undefined,
  right: string | undefined,
  own: Map<string, Extent>,
): string | undefined {
  if (left === undefined) return undefined;
  const steps = parse(left);
  for (let depth = steps.length - 1; depth >= 0; depth--) {
    const { branch, offset, side } = steps[depth]!;
    const extent = own.get(branch);
    if (extent === undefined || extent.high !== offset || side === LEFT) continue;
    const text = join(steps.slice(0, depth)) + step(branch, offset + 1, HERE);
    if (right !== undefined && text >= right) continue;
    extent.high = offset + 1;
    return text;
  }
  return undefined;
}

/**
 * Tries to create the new position at the start of one of this actor's own runs of positions (branches). This works if
 * `right` is the first position of such a branch.
 */
function extendLeft(left: string | undefined, right: string | undefined, own: Map<string, Extent>): string | undefined {
  if (right === undefined) return undefined;
  const steps = parse(right);
  const { branch, offset } = steps.at(-1)!;
  const extent = own.get(branch);
  if (extent === undefined || extent.low !== offset) return undefined;
  const text = join(steps.slice(0, -1)) + step(branch, offset - 1, HERE);
  if (left !== undefined && text <= left) return undefined;
  extent.low = offset - 1;
  return text;
}

function step(branch: string, offset: number, side: string): string {
  return `${branch}:${offsetText(offset)}${side}`;
}

function join(steps: readonly Step[]): string {
  return steps.map(({ branch, offset, side }) => step(branch, offset, side)).join("");
}

/**
 * An offset starts with a letter that tells its number of digits. For offsets from 0 up, `n`, `o`, … mean 1, 2, …
 * digits. For negative offsets, `m`, `l`, … do.
 */
const ONE_DIGIT = "n".charCodeAt(0);

/**
 * Formats an offset as a string that sorts like the number: a letter for the number of digits, then the digits in base
 * 36. A negative number's digits are complemented.
 */
function offsetText(offset: number): string {
  const digits = Math.abs(offset).toString(36);
  if (offset >= 0) return String.fromCharCode(ONE_DIGIT + digits.length - 1) + digits;
  return String.fromCharCode(ONE_DIGIT - digits.length) + complement(digits);
}

function complement(digits: string): string {
  return digits.replaceAll(/./g, (digit) => (35 - parseInt(digit, 36)).toString(36));
}

/** The number of digits that a letter encodes, for either sign. */
function digitsAfter(letter: number): number {
  return letter >= ONE_DIGIT ? letter - ONE_DIGIT + 1 : ONE_DIGIT - letter;
}

/** Splits a position into its steps. The position must be valid according to {@link isPosition}. */
function parse(text: string): readonly Step[] {
  const steps: Step[] = [];
  let at = 0;
  while (at < text.length) {
    const colon = text.indexOf(":", at);
    const letter = text.charCodeAt(colon + 1);
    const end = colon + 2 + digitsAfter(letter);
    const digits = text.slice(colon + 2, end);
    const offset = letter >= ONE_DIGIT ? parseInt(digits, 36) : -parseInt(complement(digits), 36);
    steps.push({ branch: text.slice(at, colon), offset, side: text.charAt(end) });
    at = end + 1;
  }
  return steps;
}

/**
 * Maximum length of a position in characters. Each step of its path takes about ten characters plus the actor's name.
 */
export const MAX_POSITION = 65_536;

/** Offsets with more digits are rejected, so they stay below 2^53. */
const MAX_DIGITS = 10;

/** Whether a received string is a valid position. */
export function isPosition(text: string): boolean {
  if (text === "" || text.length > MAX_POSITION) return false;
  let at = 0;
  while (at < text.length) {
    const colon = text.indexOf(":", at);
    if (colon <= at) return false;
    const length = digitsAfter(text.charCodeAt(colon + 1));
    const end = colon + 2 + length;
    if (!(length >= 1 && length <= MAX_DIGITS && end < text.length)) return false;
    if (!/^[0-9a-z]+$/.test(text.slice(colon + 2, end))) return false;
    const side = text.charAt(end);
    const last = end + 1 === text.length;
    if (last ? side !== HERE : side !== LEFT && side !== RIGHT) return false;
    at = end + 1;
  }
  return true;
}
