/**
 * Limits the complexity of JSON from clients. Parsing time depends far more on the number of values than on the text's
 * length.
 */

/**
 * Whether the arrays and objects in a JSON text have more than `limit` elements and members in total. This also limits
 * the nesting depth. The text is only scanned, not parsed or validated.
 */
export function hasMoreValues(text: string, limit: number): boolean {
  if (text.length <= limit) return false;
  let values = 0;
  let isInString = false;
  for (let at = 0; at < text.length && values <= limit; at++) {
    const character = text[at];
    if (character === '"') isInString = !isInString;
    else if (isInString) at += character === "\\" ? 1 : 0;
    else if (character === "," || character === "{" || character === "[") values++;
  }
  return values > limit;
}
