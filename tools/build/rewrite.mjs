/**
 * Checks for the steps that rewrite a tool's output as text (docs/internals/private-members.md). A plain `replace` does
 * nothing if a new version of the tool writes something else, and the build would then succeed with a wrong result.
 */

/** Throws unless at least one of the texts matches the regular expression. */
export function assertFound(texts, pattern) {
  if (texts.some((text) => text.search(pattern) >= 0)) return;
  throw new Error(`the build has to rewrite ${pattern}, but nothing matches that any more`);
}

/** Works like `text.replace`, but throws if the regular expression does not match. */
export function rewritten(text, pattern, replacement) {
  assertFound([text], pattern);
  return text.replace(pattern, replacement);
}
