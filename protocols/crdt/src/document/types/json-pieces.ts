/**
 * The parts of `write-json.ts` that need no document: checking the caller's JSON, and deciding which pieces of the old
 * content correspond to which pieces of the new.
 */

import { DocumentError } from "../core/errors.ts";
import { commonSubsequence } from "../history/common-subsequence.ts";
import { similarPairs } from "./similar-pairs.ts";
import type { Json, JsonObject, TreeNode } from "./export.ts";

/** A word, a value or a child node in a list. */
export interface Piece {
  /**
   * Descriptions of the piece, from its exact content down to only its kind. Two pieces correspond if they agree
   * in one of them, and an earlier description takes precedence.
   */
  readonly keys: readonly string[];
  /**
   * The text of a paragraph or another piece that has no id. After an edit, it is recognised by the words that remain.
   */
  readonly text?: string;
}

/** An old piece with the new one that it becomes. A deletion has no new piece, and an insertion no old one. */
export type Pair<Old, New> = readonly [old: Old | undefined, wanted: New | undefined];

const NODE_FIELDS = new Set(["type", "attrs", "marks", "content", "text"]);

type Matches = readonly (readonly [old: number, wanted: number])[];
/** A way to find corresponding pieces. It returns their indexes, which ascend in both lists. */
type Pass = (old: readonly Piece[], wanted: readonly Piece[]) => Matches;

const KEY_PASSES = [0, 1, 2, 3].map((at): Pass => {
  const keysIn = (pieces: readonly Piece[]) => pieces.map(({ keys }) => keys[at] ?? keys.at(-1)!);
  return (old, wanted) => matchesOf(keysIn(old), keysIn(wanted));
});
/** The second `similarPairs` finds counterparts for paragraphs whose exact copy has turned out to be elsewhere. */
const TEXT_PASSES: readonly Pass[] = [equalEnds, similarPairs, similarPairs, ...KEY_PASSES];

/**
 * Pairs old pieces with new ones, keeping their order. The first pass matches pieces with exactly the same content.
 * Each later pass is looser, and looks only at the pieces between the earlier matches.
 */
export function align<Old extends Piece, New extends Piece>(
  old: readonly Old[],
  wanted: readonly New[],
  passes: readonly Pass[] = [...old, ...wanted].every(({ text }) => text !== undefined) ? TEXT_PASSES : KEY_PASSES,
): readonly Pair<Old, New>[] {
  const [pass, ...later] = passes;
  if (pass === undefined || old.length === 0 || wanted.length === 0) {
    return [...wanted.map((each) => [undefined, each] as const), ...old.map((each) => [each, undefined] as const)];
  }
  const parts: (readonly Pair<Old, New>[])[] = [];
  let [nextOld, nextNew] = [0, 0];
  for (const [i, j] of pass(old, wanted)) {
    parts.push(align(old.slice(nextOld, i), wanted.slice(nextNew, j), later));
    parts.push([[old[i], wanted[j]]]);
    [nextOld, nextNew] = [i + 1, j + 1];
  }
  parts.push(align(old.slice(nextOld), wanted.slice(nextNew), later));
  return parts.flat();
}

/** Matches the unchanged pieces at the start and at the end, because most writes change little. */
function equalEnds(old: readonly Piece[], wanted: readonly Piece[]): Matches {
  return matchesOf(
    old.map(({ keys }) => keys[0]!),
    wanted.map(({ keys }) => keys[0]!),
    () => [],
  );
}

/** Returns the indexes of equal keys. The common start and end are matched first, because most writes change little. */
function matchesOf(old: string[], wanted: string[], matchMiddle = commonSubsequence): Matches {
  const [start, end] = commonEnds(old, wanted);
  const numbers = new Map<string, number>();
  const middleOf = (keys: string[]): number[] =>
    keys.slice(start, keys.length - end).map((key) => {
      if (!numbers.has(key)) numbers.set(key, numbers.size);
      return numbers.get(key)!;
    });
  const middle = matchMiddle(middleOf(old), middleOf(wanted));
  const [oldEnd, newEnd] = [old.length - end, wanted.length - end];
  return [
    ...Array.from({ length: start }, (_, at) => [at, at] as const),
    ...middle.map(([i, j]) => [start + i, start + j] as const),
    ...Array.from({ length: end }, (_, at) => [oldEnd + at, newEnd + at] as const),
  ];
}

/** Returns the lengths of the common prefix and the common suffix of two lists. They do not overlap. */
export function commonEnds(a: readonly string[], b: readonly string[]): [number, number] {
  const most = Math.min(a.length, b.length);
  let [start, end] = [0, 0];
  while (start < most && a[start] === b[start]) start++;
  while (start + end < most && a.at(-1 - end) === b.at(-1 - end)) end++;
  return [start, end];
}

/** Splits a text into words, each with the white space that follows it. */
export function wordsOf(text: string): readonly (Piece & { readonly word: string })[] {
  return (text.match(/\S+\s*|\s+/g) ?? []).map((word) => {
    return { word, keys: [`w${word}`, `w${word.trim()}`, `w${word.slice(0, 2)}`, "w"] };
  });
}

/** Describes a node for {@link align}. */
export function nodePiece(node: TreeNode): Piece {
  return { keys: [canonical(node), `n${node.type}`], text: plainText(node) };
}

/**
 * Describes an element of an array for {@link align}. An object with an `id` corresponds only to one with the same
 * `id`, because concurrent edits of a removed object would otherwise land in the one that takes its place.
 */
export function valuePiece(value: Json): Piece {
  const exact = canonical(value);
  const kind = exact.charAt(0);
  if (isObject(value) && value["id"] !== undefined) return { keys: [exact, `#${canonical(value["id"])}`] };
  const hasText = typeof value === "string" || (typeof value === "object" && value !== null);
  return { keys: [exact, kind], ...(hasText && { text: leafText(value) }) };
}

/** Returns JSON text with sorted keys, so that equal values have equal texts. */
export function canonical(value: Json): string {
  if (Array.isArray(value)) return `[${value.map(canonical).join()}]`;
  if (!isObject(value)) return JSON.stringify(value);
  const keys = Object.keys(value).toSorted();
  return `{${keys.map((key) => `${JSON.stringify(key)}:${canonical(value[key]!)}`).join()}}`;
}

export function isObject(value: Json | undefined): value is JsonObject {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

/**
 * Checks a node of ProseMirror's JSON, with all of its children.
 * @throws DocumentError `malformed`, which names the faulty node by its path.
 */
export function checkedNode(value: Json, path: string): TreeNode {
  const fail = (fault: string): never => {
    throw new DocumentError("malformed", `${path} ${fault}`);
  };
  if (!isTyped(value)) return fail('must be an object with a "type", and "attrs" only as an object');
  const { type, text, marks = [], content = [] } = value;
  const unknown = Object.keys(value).find((key) => !NODE_FIELDS.has(key));
  if (unknown !== undefined) fail(`has the field "${unknown}", which belongs into "attrs"`);
  if (typeof text !== "string" && (type === "text" || text !== undefined)) fail('needs a string as its "text"');
  if (!Array.isArray(marks) || !marks.every(isTyped)) fail('needs a list of objects with a "type" as its "marks"');
  if (!Array.isArray(content)) return fail('needs a list as its "content"');
  if (content.length > 0 && (text !== undefined || type === "embed")) fail('cannot have "content"');
  content.forEach((child: Json, at) => checkedNode(child, `${path}.content[${at}]`));
  // The cast is safe, because all fields have been checked.
  return value as TreeNode;
}

function isTyped(value: Json): value is JsonObject {
  if (!isObject(value)) return false;
  const { type, attrs = {} } = value;
  return typeof type === "string" && type !== "" && isObject(attrs);
}

function plainText({ text, content = [] }: TreeNode): string {
  return (
    text ??
    content
      .map((child) => child.text ?? ` ${plainText(child)} `)
      .join("")
      .trim()
  );
}

function leafText(value: Json): string {
  return typeof value === "object" && value !== null ? Object.values(value).map(leafText).join(" ") : String(value);
}
