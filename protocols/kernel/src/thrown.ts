/** Helpers for a `catch` block, where the thrown value can be anything. */

/**
 * Returns whether a value is an error. Use it instead of `instanceof Error`, which fails for an error from another
 * JavaScript context. Jest runs each test file in a context of its own, but the errors of Node's modules belong to the
 * main one. `Error.isError` is no substitute: it rejects a DOMException in Bun and Safari, and everywhere the errors of
 * old libraries that only inherit from `Error.prototype`.
 */
export function isError(value: unknown): value is Error {
  return value instanceof Error || /^\[object (Error|DOMException)\]$/.test(Object.prototype.toString.call(value));
}

/** Returns an error's message, or any other thrown value as text. */
export function messageOf(thrown: unknown): string {
  return isError(thrown) ? thrown.message : String(thrown);
}

/** Returns an error as it is, and makes one of any other thrown value. */
export function asError(thrown: unknown): Error {
  return isError(thrown) ? thrown : new Error(String(thrown));
}
