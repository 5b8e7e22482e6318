/** The types of keys and entries, and conversions between strings and bytes. */

import { checkOptionNames, checkText } from "@quorate/kernel";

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

/** By default, a decoder drops a byte order mark, and the text would not be the one that was stored. */
const decoder = new TextDecoder("utf-8", { ignoreBOM: true });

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
