/** The changes that a command makes to a JSON state. The log stores them as JSON. */

import { step } from "./long-work.ts";
import { itemAt, splice } from "./sequence.ts";
import {
  arrayOf,
  type Container,
  fromJson,
  itemsOf,
  propertyOf,
  type StoredArray,
  type StoredObject,
  withProperty,
} from "./stored.ts";

/**
 * The path from the root to a nested object or array. A string selects an object's key, and a number selects an array's
 * index.
 */
export type Path = readonly (string | number)[];

/** A change of the container at a path: `set` and `delete` for objects, and `splice` for arrays. */
export type Edit =
  | readonly [type: "set", path: Path, key: string, value: unknown]
  | readonly [type: "delete", path: Path, key: string]
  | readonly [type: "splice", path: Path, start: number, removed: number, inserted: unknown[]];

/**
 * Applies edits to the stored value that they were computed from, and returns the new version. The new version shares
 * values with the edits.
 */
export function applyEdits<T extends Container>(root: T, edits: readonly Edit[]): T {
  // The cast is safe because an edit never turns an array into an object, or the reverse.
  return edits.reduce<unknown>((version, edit) => applyBelow(version, edit, 0), root) as T;
}

/**
 * Follows the edit's path from `container`, which is at `depth` in that path, and applies the edit at its end. The
 * casts are safe because the path was recorded on this same value.
 */
function applyBelow(container: unknown, edit: Edit, depth: number): Container {
  step();
  const [array, object] = [container as StoredArray, container as StoredObject];
  const key = edit[1][depth];
  if (typeof key === "string") {
    return withProperty(object, key, applyBelow(propertyOf(object, key), edit, depth + 1));
  }
  if (typeof key === "number") {
    const items = itemsOf(array);
    return arrayOf(splice(items, key, 1, [applyBelow(itemAt(items, key), edit, depth + 1)]));
  }
  if (edit[0] !== "splice") return withProperty(object, edit[2], fromJson(edit[3]));
  return arrayOf(splice(itemsOf(array), edit[2], edit[3], edit[4].map(fromJson)));
}
