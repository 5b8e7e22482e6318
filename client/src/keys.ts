/** The types of keys and entries, and conversions between strings and bytes. */

import { checkOptionNames, shownValue } from "@quorate/kernel";

/** One key, or all keys that begin with a prefix. */
export type Keys = string | { readonly prefix: string };

/** A key that exists. */
export interface Entry {
  readonly key: string;
  /** The value, decoded as UTF-8. */
  readonly value: string;
  readonly bytes: Uint8Array;
  /** The revision of the last change. Revisions increase with each change of any key. */
  readonly revision: number;
}

const decoder = new TextDecoder();

export function textOf(bytes: Uint8Array): string {
  return decoder.decode(bytes);
}

/** @throws TypeError if the value is neither a string nor a Uint8Array. */
export function bytesOfValue(value: string | Uint8Array): Uint8Array {
  const bytes = typeof value === "string" ? Buffer.from(value) : value;
  if (!(bytes instanceof Uint8Array)) throw new TypeError("a value must be a string or a Uint8Array");
  return bytes;
}

/** @throws TypeError for an empty key */
export function checkKey(key: string): void {
  if (typeof key !== "string" || key === "") throw new TypeError("a key must be a non-empty string");
}

/** @throws TypeError unless the argument is a key, or an object with only a `prefix`. */
export function checkKeys(keys: Keys): void {
  if (typeof keys !== "object") return checkKey(keys);
  checkOptionNames(keys, { prefix: true }, "keys");
  checkText("prefix", keys.prefix);
}

/** @throws TypeError if an argument or an option is not a string. */
export function checkText(name: string, value: unknown): void {
  if (typeof value !== "string") throw new TypeError(`${name} is ${shownValue(value)}, but must be a string`);
}

/** @throws TypeError if an argument is not a function, as when the options were passed in its place. */
export function checkFunction(name: string, value: unknown): void {
  if (typeof value !== "function") throw new TypeError(`${name} is ${shownValue(value)}, but must be a function`);
}

/** @throws TypeError unless an option is missing, true or false. */
export function checkFlag(name: string, value: unknown): void {
  if (value === undefined || typeof value === "boolean") return;
  throw new TypeError(`${name} is ${shownValue(value)}, but must be true or false`);
}
