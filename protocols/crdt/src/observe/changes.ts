/** The changes that observers receive, and how to apply them to a plain value. */

import { type Path } from "../types/json.ts";

/**
 * One change of a replica's `value`. `path` leads from the root of the value to the part that changed, by field names,
 * keys and indexes. Apply the changes of one call in order, because each index assumes the changes before it.
 *
 * - `set`: the part at `path` is now `value`. This is also how a `mapOf` gets a new key.
 * - `insert`: `value` is a new element of a list, or a new node of a tree. The path ends with its index.
 * - `remove`: the element, node or key at `path` is gone. A move is reported as a `remove` and an `insert`.
 * - `add` and `delete`: the set at `path` has gained or lost the element `value`.
 */
export type ValueChange =
  | { readonly type: "set" | "insert"; readonly path: Path; readonly value: unknown }
  | { readonly type: "remove"; readonly path: Path }
  | { readonly type: "add" | "delete"; readonly path: Path; readonly value: string | number };

/**
 * Returns `value` with the changes applied, and leaves `value` itself as it is. Parts that have not changed keep their
 * identity, so React and similar libraries can skip them. New keys come last in their object or set, whereas a
 * replica's `value` has them sorted.
 *
 * @example
 * const replica = new Replica(mapOf(counter), "phone");
 * let view = replica.value;
 * replica.observe((changes) => (view = applyChanges(view, changes)));
 * replica.mutate((cart) => cart.at("milk").increment(2));
 * view; // { milk: 2 }
 */
export function applyChanges<Value>(value: Value, changes: readonly ValueChange[]): Value {
  // With the value in an array, the root has a parent like every other part.
  const top = [value];
  const copies = new Set<unknown>();
  for (const change of changes) {
    const isInSet = change.type === "add" || change.type === "delete";
    const path = [0, ...change.path];
    let parent: object = top;
    for (const key of isInSet ? path : path.slice(0, -1)) {
      const part: object = Reflect.get(parent, key);
      parent = copies.has(part) ? part : put(parent, key, copyOf(part));
      copies.add(parent);
    }
    applyTo(parent, path.at(-1)!, change);
  }
  return top[0]!;
}

function applyTo(parent: object, key: string | number, change: ValueChange): void {
  if (change.type === "set") put(parent, key, change.value);
  else if (change.type === "add") (parent as Set<unknown>).add(change.value);
  else if (change.type === "delete") (parent as Set<unknown>).delete(change.value);
  else if (!Array.isArray(parent)) Reflect.deleteProperty(parent, key);
  else if (change.type === "insert") parent.splice(key as number, 0, change.value);
  else parent.splice(key as number, 1);
}

function copyOf(part: object): object {
  if (part instanceof Set) return new Set(part);
  return Array.isArray(part) ? part.slice() : { ...part };
}

/** Sets a property. An assignment would not do, because the key may be `__proto__`. */
function put<T>(parent: object, key: string | number, value: T): T {
  Object.defineProperty(parent, key, { value, writable: true, enumerable: true, configurable: true });
  return value;
}
