/**
 * The expressions of query filters have Go's syntax. They arrive from the network, so they must match in linear time.
 */

import { createRequire } from "node:module";

import type * as Re2 from "re2js";

/** Maximum size of a compiled expression. The time for a match grows with the number of instructions. */
const MAX_INSTRUCTIONS = 1000;
/** Upper limit on an expression's {@link expandedLength}, which bounds the time to compile it. */
const MAX_EXPANDED_LENGTH = 20_000;

let library: typeof Re2 | undefined;

/**
 * Loads the library at its first use. It is large, an agent runs on every machine, and few agents ever see a filter.
 */
export function re2(): typeof Re2 {
  // `require` has no types.
  return (library ??= createRequire(import.meta.url)("re2js") as typeof Re2);
}

/** Supplies the library inside an application, whose bundler would not notice the `require` in {@link re2}. */
export function useRe2(imported: typeof Re2): void {
  library = imported;
}

/** Whether `text` contains a match of `expression`; undefined if the expression is invalid or too large. */
export function find(expression: string, text: string): boolean | undefined {
  if (expandedLength(expression) > MAX_EXPANDED_LENGTH) return undefined;
  const { RE2JS, RE2JSException } = re2();
  try {
    const compiled = RE2JS.compile(expression);
    return compiled.programSize() > MAX_INSTRUCTIONS ? undefined : compiled.matcher(text).find();
  } catch (error) {
    if (error instanceof RE2JSException) return undefined;
    throw error;
  }
}

/** Returns an upper bound on an expression's length once repetitions are written out, for example `a{3}` as `aaa`. */
function expandedLength(expression: string): number {
  let length = expression.length;
  // A count after a group, as in `(ab){9}`, multiplies the length. A count after `\E` may do so too: in `(ab)\Q\E{9}`,
  // the quoted text is empty and the count still applies to the group.
  for (const [, group, least, most] of expression.matchAll(/(\)|\\E)?\{(\d+),?(\d*)\}/g)) {
    const count = Math.max(1, Number(least), Number(most));
    length = group === undefined ? length + count : length * count;
  }
  return length;
}
