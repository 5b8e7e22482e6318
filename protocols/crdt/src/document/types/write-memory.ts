/**
 * Estimates the memory that `writeContent` needs to compare some content with another. A server uses this to refuse a
 * write before it begins. The constants are for 64-bit V8, and err on the high side.
 */

import { checkDepth, type Json } from "./export.ts";
import { isObject } from "./json-pieces.ts";
import { WORD } from "./similar-pairs.ts";

/** Memory for one JSON value, which may become a piece to be aligned. No JSON needs less than this for each value. */
export const JSON_VALUE_BYTES = 500;
/** Memory for one character of a string. */
const JSON_CHARACTER_BYTES = 6;
/** Memory for a word in the index that finds similar paragraphs. */
const INDEXED_WORD_BYTES = 100;
/** Memory for the words and characters of the one text that is being edited. Texts are edited one after another. */
const EDITED_WORD_BYTES = 400;
const EDITED_CHARACTER_BYTES = 12;
/** Each level of nesting holds another copy of the values and characters below it. */
const NESTED_VALUE_BYTES = 16;
const NESTED_CHARACTER_BYTES = 1;
/** Matches the words into which a text is split when it is compared with another (`wordsOf` in json-pieces.ts). */
const SPACED_WORD = /\S+/g;

/**
 * Returns the estimated memory for writing `content`, or for writing something else over it, in bytes.
 * @throws DocumentError `too-large` beyond 500 levels.
 */
export function writeMemoryOf(content: Json): number {
  let [total, longestText] = [0, 0];
  /** Counts a value. Returns the memory for editing it as a text, or as a part of one. */
  const visit = (json: Json, depth: number): number => {
    total += JSON_VALUE_BYTES + depth * NESTED_VALUE_BYTES;
    let text = 0;
    if (typeof json === "string") {
      total += countOf(WORD, json) * INDEXED_WORD_BYTES;
      total += json.length * (JSON_CHARACTER_BYTES + depth * NESTED_CHARACTER_BYTES);
      text = countOf(SPACED_WORD, json) * EDITED_WORD_BYTES + json.length * EDITED_CHARACTER_BYTES;
    } else if (Array.isArray(json)) {
      checkDepth(depth / 2);
      // The text nodes in a list are one text.
      for (const each of json as readonly Json[]) {
        const own = visit(each, depth + 1);
        if (isObject(each)) text += own;
      }
    } else if (isObject(json)) {
      checkDepth(depth / 2);
      for (const key in json) {
        total += key.length * (JSON_CHARACTER_BYTES + depth * NESTED_CHARACTER_BYTES);
        const own = visit(json[key]!, depth + 1);
        if (key === "text" && json["type"] !== undefined) text = own;
      }
    }
    longestText = Math.max(longestText, text);
    return text;
  };
  visit(content, 0);
  return total + longestText;
}

/** Counts the matches of a global pattern without keeping them. */
function countOf(pattern: RegExp, text: string): number {
  let count = 0;
  while (pattern.test(text)) count++;
  return count;
}
