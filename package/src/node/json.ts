/** Values that JSON preserves, and changes of them. */

/** An object or an array. */
export type Container = Record<string, unknown>;

/** Keys from the outermost container on. */
export type Path = readonly string[];

/** A change of the container at a path. Stored in the log. */
export type Change =
  | readonly [type: "set", path: Path, key: string, value: unknown]
  | readonly [type: "delete", path: Path, key: string]
  | readonly [
      type: "splice",
      path: Path,
      start: number,
      removed: number,
      inserted: readonly unknown[],
    ];

/** Far less than `JSON.stringify` can write. A cycle exceeds it. */
const MAX_DEPTH = 500;
/** Arguments of one call of `splice`. */
const SPLICED = 10_000;

/**
 * A deep copy. Properties with the value `undefined` are left out.
 *
 * @param path - Of the value, for the error.
 * @throws TypeError if JSON would change the value.
 */
export function jsonCopy<T>(value: T, path: Path): T {
  // The copy has the same structure.
  return value === undefined ? value : (copyAt(value, [...path]) as T);
}

function copyAt(value: unknown, path: string[]): unknown {
  if (path.length > MAX_DEPTH)
    throw new TypeError(`${path[0]} has a cycle, or more than ${MAX_DEPTH} levels`);
  if (value === null || typeof value === "string" || typeof value === "boolean") return value;
  if (Number.isFinite(value)) return value;
  const child = (item: unknown, key: string | number): unknown => {
    path.push(String(key));
    const copy = copyAt(item, path);
    path.pop();
    return copy;
  };
  if (Array.isArray(value)) return Array.from(value, child);
  if (!isPlain(value)) {
    const what =
      value === undefined || typeof value === "number" ? value : `a ${value.constructor.name}`;
    throw new TypeError(`${path.join(".")} is ${what}, which JSON does not preserve`);
  }
  const entries = Object.entries(value).filter(([, item]) => item !== undefined);
  return Object.fromEntries(entries.map(([key, item]) => [key, child(item, key)]));
}

/** Also for objects of another realm, as test runners create them. */
function isPlain(value: unknown): value is Container {
  if (typeof value !== "object") return false;
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

/** Applies changes to the value from which they were computed. Their values become part of it. */
export function applyChanges(root: object, changes: readonly Change[]): void {
  for (const change of changes) {
    // A path leads through containers, and that of a splice to an array.
    const target = change[1].reduce((outer, key) => (outer as Container)[key] as object, root);
    if (change[0] === "delete") Reflect.deleteProperty(target, change[2]);
    // An assignment would treat the key `__proto__` differently.
    else if (change[0] === "set") Object.defineProperty(target, change[2], propertyWith(change[3]));
    else splice(target as unknown[], change[2], change[3], change[4]);
  }
}

export function propertyWith(value: unknown): PropertyDescriptor {
  return { value, writable: true, enumerable: true, configurable: true };
}

function splice(
  array: unknown[],
  start: number,
  removed: number,
  inserted: readonly unknown[],
): void {
  array.splice(start, removed);
  for (let at = 0; at < inserted.length; at += SPLICED) {
    array.splice(start + at, 0, ...inserted.slice(at, at + SPLICED));
  }
}
