/** y-websocket appends the name of a room to its address without encoding it, and then the encoded parameters. */

/** One character in UTF-8, as URLs escape it. */
const ESCAPE = /%[0-7][\da-f]|%[c-f][\da-f](?:%[89ab][\da-f]){1,3}/gi;

/**
 * The room and the parameters in the end of a URL, such as `/50%%20off?token=x`; the name is empty without a slash. A
 * percent sign that begins no escape is part of the name, and so is a question mark that no parameter follows.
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
