/** Attributes of formatted text: what the marks before a position set. */

import { sameValue, type Value } from "../wire/any.ts";
import type { Mark, Items } from "./items.ts";

export const NO_ATTRIBUTES: AttributeMap = new Map();

/** Sets or, with null, removes an attribute. */
export function assign(attributes: Map<string, Value>, { key, value }: Mark): void {
  if (value === null) attributes.delete(key);
  else attributes.set(key, value);
}

export function isLiveMark(store: Items, item: number): boolean {
  return store.isMark(item) && !store.isDeleted(item);
}

/** Applies the marks from `start` up to `end` to `attributes`. */
export function applied(
  store: Items,
  attributes: Map<string, Value>,
  start: number,
  end: number,
): Map<string, Value> {
  for (let item = start; item !== end; item = store.next[item]!) {
    if (isLiveMark(store, item)) assign(attributes, store.content[item] as Mark);
  }
  return attributes;
}

export function sameAttributes(a: AttributeMap, b: AttributeMap): boolean {
  if (a === b) return true;
  if (a.size !== b.size) return false;
  for (const [key, value] of a) if (!b.has(key) || !sameValue(b.get(key), value)) return false;
  return true;
}

export type AttributeMap = ReadonlyMap<string, Value>;
