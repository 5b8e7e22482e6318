/** Changes of JSON values. */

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

/** Arguments of one call of `splice`. */
const SPLICED = 10_000;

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
