/**
 * Computes the attributes of formatted text. Formatting is stored as format marks, which are invisible items in the
 * text's list. The attributes at a position are whatever the marks before it have set.
 */

import { sameValue, type Value } from "../wire/any.ts";
import type { Mark, Items } from "./items.ts";

export const NO_ATTRIBUTES: AttributeMap = new Map();

/** Applies a format mark to `attributes`: sets the attribute, or removes it if the mark's value is null. */
export function assign(attributes: Map<string, Value>, { key, value }: Mark): void {
  if (value === null) attributes.delete(key);
  else attributes.set(key, value);
}

export function isLiveMark(store: Items, item: number): boolean {
  return store.isMark(item) && !store.isDeleted(item);
}

/** Applies the undeleted format marks from item `start` up to, but not including, item `end` to `attributes`. */
export function applied(store: Items, attributes: Map<string, Value>, start: number, end: number): Map<string, Value> {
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
