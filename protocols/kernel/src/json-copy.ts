/** Copies values, and rejects those that would not survive a round trip through JSON. */

/** Limit on nesting, which also detects cycles. It is far below the depth that `JSON.stringify` can write. */
const MAX_DEPTH = 500;
const ORDINARY = { writable: true, enumerable: true, configurable: true } as const;

type Shortcut = (value: object) => unknown;
type JsonClass = Function & { readonly prototype: { toJSON(): Json } };

/**
 * Returns a deep copy of `value`. Properties with the value `undefined` are left out.
 * @param path - Where the value is located. Error messages begin with this path.
 * @param accepted - A class whose instances are replaced by their JSON form, because that serves the caller just as
 *   well.
 * @param shortcut - Returns the copy of an object or array if it has a faster way to make one, and otherwise undefined.
 * @throws TypeError if JSON would change the value.
 */
export function jsonCopy<T>(value: T, path: readonly string[], accepted?: JsonClass, shortcut?: Shortcut): T {
  // The cast is safe because the copy has the same structure as the value, except where the caller has accepted a
  // change.
  return value === undefined ? value : (copyAt(value, [...path], accepted, shortcut) as T);
}

function copyAt(value: unknown, path: (string | number)[], accepted?: JsonClass, shortcut?: Shortcut): unknown {
  if (path.length > MAX_DEPTH) throw new TypeError(`${path[0]} has a cycle, or more than ${MAX_DEPTH} levels`);
  if (value === null || typeof value === "string" || typeof value === "boolean") return value;
  if (Number.isFinite(value)) return value;
  const copied = typeof value === "object" ? shortcut?.(value) : undefined;
  if (copied !== undefined) return copied;
  if (Array.isArray(value)) return Array.from(value, (item, index) => childAt(item, index, path, accepted, shortcut));
  if (!isPlain(value)) {
    if (accepted !== undefined && value instanceof accepted) return accepted.prototype.toJSON.call(value);
    const what = value === undefined || typeof value === "number" ? value : `a ${value.constructor.name}`;
    throw new TypeError(`${path.join(".")} is ${what}, which JSON does not preserve`);
  }
  // A plain loop, because every command of an application passes through here.
  const copy: Record<string, unknown> = {};
  for (const key of Object.keys(value)) {
    const item = value[key];
    if (item === undefined) continue;
    const child = childAt(item, key, path, accepted, shortcut);
    // Assigning to `__proto__` would replace the copy's prototype, so define the property explicitly.
    if (key === "__proto__") Object.defineProperty(copy, key, { ...ORDINARY, value: child });
    else copy[key] = child;
  }
  return copy;
}

function childAt(
  item: unknown,
  key: string | number,
  path: (string | number)[],
  accepted?: JsonClass,
  shortcut?: Shortcut,
): unknown {
  path.push(key);
  const copy = copyAt(item, path, accepted, shortcut);
  path.pop();
  return copy;
}

/**
 * Returns whether `value` is a plain object. This also accepts objects from another realm, which test runners create.
 */
function isPlain(value: unknown): value is Record<string, unknown> {
  if (typeof value !== "object") return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

/** A value that JSON preserves. */
export type Json = null | boolean | number | string | readonly Json[] | { readonly [key: string]: Json };
