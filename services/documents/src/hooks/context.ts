/**
 * A _context_ is a JSON value that the `authenticate` hook returns, and that the other hooks receive. It may hold a
 * user's token. Inside the service it is therefore an opaque text, which is parsed only for a call of a hook and is
 * removed from that hook's errors.
 */

import { isError } from "@quorate/kernel";

/** Maximum length of a context as JSON. It is small because every edit carries its author's context through the log. */
export const CONTEXT_UNITS = 8192;
/** An error's text is masked wherever this many consecutive characters also occur in one of the context's values. */
const MATCH_UNITS = 8;
/**
 * A context's values with fewer characters than this are not masked. They cannot be secrets, and masking them would
 * garble ordinary words.
 */
const MIN_UNITS = 4;
/** Only this much of an error's text is kept. */
const ERROR_UNITS = 4000;

/**
 * Turns the application's context into the text that the service carries.
 * @throws TypeError if the context is not a JSON value, or is too long.
 */
export function contextText(context: unknown): string | undefined {
  if (context === undefined) return undefined;
  // The result is undefined for a function, although its type says otherwise.
  const text: unknown = JSON.stringify(context);
  if (typeof text === "string" && text.length <= CONTEXT_UNITS) return text;
  throw new TypeError(`the context must be a JSON value of at most ${CONTEXT_UNITS} characters`);
}

/** Returns the `context` property for a hook's argument, or no property if there is no context. */
export function contextField(text: string | undefined): { readonly context?: unknown } {
  return text === undefined ? {} : { context: JSON.parse(text) };
}

/**
 * Returns a hook's error in a form that is safe to log. HTTP clients attach the whole request to their errors, and APIs
 * quote the token that they refuse. So only the message and the stack are kept, with the context's values masked.
 */
export function withoutContext(error: unknown, context: string | undefined): unknown {
  if (context === undefined) return error;
  const secrets = valuesIn(JSON.parse(context)).filter(({ length }) => length >= MIN_UNITS);
  const safe = new Error(masked(messageOf(error), secrets));
  safe.stack = isError(error) ? masked(String(error.stack), secrets) : safe.message;
  return safe;
}

/** Returns an error's message with that of its cause, because `fetch` explains a failure only in the cause. */
export function messageOf(error: unknown): string {
  if (!isError(error)) return typeof error === "string" ? error : "the hook has thrown a value that is not an Error";
  return isError(error.cause) ? `${error.message}: ${error.cause.message}` : error.message;
}

function valuesIn(value: unknown): readonly string[] {
  if (typeof value === "string" || typeof value === "number") return [String(value)];
  return typeof value === "object" && value !== null ? Object.values(value).flatMap(valuesIn) : [];
}

/** Masks every piece of a secret, so that a token is also hidden if the error has cut it off or escaped parts of it. */
function masked(whole: string, secrets: readonly string[]): string {
  const text = whole.slice(0, ERROR_UNITS);
  const isSecret = new Uint8Array(text.length);
  for (const secret of secrets) {
    const units = Math.min(MATCH_UNITS, secret.length);
    for (let start = 0; start + units <= secret.length; start++) {
      const piece = secret.slice(start, start + units);
      for (let at = text.indexOf(piece); at >= 0; at = text.indexOf(piece, at + 1)) isSecret.fill(1, at, at + units);
    }
  }
  let result = "";
  for (let at = 0; at < text.length; at++) {
    if (isSecret[at] === 0) result += text[at];
    else if (isSecret[at - 1] !== 1) result += "[context]";
  }
  return result;
}
