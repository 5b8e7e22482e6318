/** A limit for JSON from clients. The time to parse it depends on its values far more than on its length. */

/**
 * Whether the arrays and objects of a text have more than `limit` elements and members together. This also limits the
 * depth. The text is not parsed or validated.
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
