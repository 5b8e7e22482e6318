/** What the views of all types share. `views.ts` explains how they work. */

import { type Key, type Node, type Store } from "../causal/stores.ts";
import { type Path } from "../types/json.ts";
import { type ValueChange } from "./changes.ts";

/**
 * Compares `store` with what the view remembers, appends the differences to `changes`, and remembers the new content.
 * @param path - The place of this part in the replica's value.
 */
export type View = (store: Store | undefined, path: Path, changes: ValueChange[] | undefined) => void;

export function partOf(store: Store | undefined, key: Key): Store | undefined {
  return (store as Node | undefined)?.children.get(key);
}

/**
 * Returns the keys of a node that may have changed since the last call. If the node has been created or removed since
 * then, any key may have changed, so the result has the node's keys and those in `shown`. The same applies to a view's
 * first call, in which `changes` is undefined.
 */
export function changedKeys(
  store: Store | undefined,
  shown: { keys(): Iterable<Key> },
  changes: ValueChange[] | undefined,
): Set<Key> {
  const node = store as Node | undefined;
  if (node === undefined) return new Set(shown.keys());
  const { observed, unreported } = node;
  node.observed = true;
  node.unreported = undefined;
  if (observed && changes !== undefined) return unreported ?? new Set();
  return new Set([...shown.keys(), ...node.children.keys()]);
}
