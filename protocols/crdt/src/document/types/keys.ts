/**
 * Keys of a branch: entries of a map, attributes of an element or a text. The last value of a key is the current one.
 */

import { setOwn } from "../wire/any.ts";
import { NONE } from "../core/items.ts";
import { ANY } from "../core/content.ts";
import { outputOf } from "../core/events.ts";
import { compose, erase, integrate } from "../core/integrate.ts";
import { copyOfInput, type Input, isSingle, placeOne } from "./draft.ts";
import { change, type Output, type SharedType } from "./view.ts";

/**
 * Sets a key. This counts as a change even if the value stays the same, because the write still competes with
 * concurrent ones.
 */
export function setKey(view: SharedType, key: string, input: Input): void {
  const value = copyOfInput(input);
  change(view, () => {
    const { doc } = view;
    const { store } = doc;
    const list = store.keyed(view.branch, key.toWellFormed());
    const left = list.last;
    if (isSingle(value)) {
      placeOne(doc, list, value, left, NONE);
      return;
    }
    const item = compose(store, doc.log, ANY, [value], 1, left, NONE);
    integrate(store, list, item, left, NONE);
  });
}

export function removeKey(view: SharedType, key: string): void {
  change(view, () => {
    const list = view.branch.keys?.get(key.toWellFormed());
    if (list !== undefined && list.last !== NONE) erase(view.doc.store, list.last);
  });
}

export function hasKey(view: SharedType, key: string): boolean {
  const { store } = view.doc;
  const last = view.branch.keys?.get(key.toWellFormed())?.last ?? NONE;
  return last !== NONE && !store.isDeleted(last);
}

/** The value of a key; undefined if there is none. */
export function getKey(view: SharedType, key: string): Output {
  const { doc, branch } = view;
  const { store } = doc;
  const last = branch.keys?.get(key.toWellFormed())?.last ?? NONE;
  if (last === NONE || store.isDeleted(last)) return undefined;
  return outputOf(doc, last, store.length[last]! - 1);
}

export function keysOf(view: SharedType): Record<string, Output> {
  // Reading `store` decodes a lazily loaded document.
  void view.doc.store;
  const record: Record<string, Output> = {};
  for (const key of view.branch.keys?.keys() ?? []) {
    if (hasKey(view, key)) setOwn(record, key, getKey(view, key));
  }
  return record;
}
