/**
 * Parses the URLs of y-websocket clients. These clients append the room's name to the URL without percent-encoding it.
 * The query parameters that follow are encoded.
 */

/** Matches the percent-encoded UTF-8 bytes of one character. */
const ESCAPE = /%[0-7][\da-f]|%[c-f][\da-f](?:%[89ab][\da-f]){1,3}/gi;

/**
 * Extracts the room's name and the parameters from the end of a URL, such as `/50%%20off?token=x`. Without a slash, the
 * name is empty. A percent sign that starts no valid escape is part of the name, and so is a question mark that no
 * parameter follows.
 */
export function roomOf(end: string): { name: string; parameters: URLSearchParams } {
  const last = end.lastIndexOf("?");
  const hasQuery = last >= 0 && (last <= 1 || end.includes("=", last));
  const name = end.slice(1, hasQuery ? last : end.length).replaceAll(ESCAPE, decoded);
  return { name, parameters: new URLSearchParams(hasQuery ? end.slice(last) : "") };
}

function decoded(escape: string): string {
  try {
    return decodeURIComponent(escape);
  } catch {
    return escape;
  }
}
