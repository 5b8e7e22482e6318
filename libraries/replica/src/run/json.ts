import { type Codec, MalformedInput, refuseOptions, text } from "@quorate/kernel";

/**
 * Encodes values as JSON, which is the quickest way to run a process of your own. Unlike a codec made of `struct` and
 * `union`, it does not check the shape of what a peer sends. It throws for values that JSON would change in silence,
 * such as a `Map`, a `Uint8Array` or `NaN`.
 *
 * @example
 * const codecs = { messages: json(), records: json() };
 */
export function json<T>(...more: never[]): Codec<T> {
  refuseOptions(more, "for another encoding, write a codec of your own");
  return {
    write: (writer, value) => text.write(writer, JSON.stringify(value ?? null, refuseLoss)),
    read(reader) {
      const source = text.read(reader);
      try {
        // The cast is unchecked, so the caller is responsible for the type.
        return JSON.parse(source) as T;
      } catch {
        throw new MalformedInput("the text is not JSON");
      }
    },
  };
}

function refuseLoss(this: Readonly<Record<string, unknown>>, key: string, value: unknown): unknown {
  // Check the original property, because `value` has already been through `toJSON`, which turns a date into a string.
  const original = this[key];
  const isObject = typeof original === "object" && original !== null;
  const isKept = isObject
    ? Array.isArray(original) || Object.prototype.toString.call(original) === "[object Object]"
    : typeof original !== "function" && (typeof original !== "number" || Number.isFinite(original));
  if (isKept) return value;
  const what = isObject
    ? `a ${original.constructor.name}`
    : typeof original === "number"
      ? String(original)
      : "a function";
  throw new TypeError(
    `json() cannot encode ${what}${key === "" ? "" : ` in "${key}"`}: use plain data, or a codec made of struct, array and bytes`,
  );
}
