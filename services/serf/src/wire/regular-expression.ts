/** The expressions of query filters have Go's syntax. They arrive from the network, so they must match in linear time. */

import { RE2JS, RE2JSException } from "re2js";

/** The time for a match grows with the instructions of the compiled expression. */
const MAX_INSTRUCTIONS = 1000;
/** For {@link expandedLength}, which bounds the time to compile. */
const MAX_EXPANDED_LENGTH = 20_000;

/** Whether `text` contains a match of `expression`; undefined if the expression is invalid or too large. */
export function find(expression: string, text: string): boolean | undefined {
  if (expandedLength(expression) > MAX_EXPANDED_LENGTH) return undefined;
  try {
    const compiled = RE2JS.compile(expression);
    return compiled.programSize() > MAX_INSTRUCTIONS ? undefined : compiled.matcher(text).find();
  } catch (error) {
    if (error instanceof RE2JSException) return undefined;
    throw error;
  }
}

/** An upper bound for the length of an expression with all its counted repetitions written out. */
function expandedLength(expression: string): number {
  let length = expression.length;
  // A group may also end before an empty quotation, \Q\E.
  for (const [, group, least, most] of expression.matchAll(/(\)|\\E)?\{(\d+),?(\d*)\}/g)) {
    const count = Math.max(1, Number(least), Number(most));
    length = group === undefined ? length + count : length * count;
  }
  return length;
}
