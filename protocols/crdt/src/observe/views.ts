/**
 * Works out the changes that observers receive.
 *
 * A view remembers what observers were last told about one part of the value. Edits and merges note the keys that they
 * change in each node (`noteChange`). Afterwards, the views compare only those keys with what they remember. So the
 * cost is proportional to the size of the change, and the same code handles local edits and merges.
 */

import { type State } from "../causal/state.ts";
import { type Key, Leaf, type Node, type Store } from "../causal/stores.ts";
import { jsonDocument, shownPart } from "../types/json.ts";
import { ListType, VALUE } from "../types/list.ts";
import { MapOfType, MapType } from "../types/map.ts";
import { Sequence } from "../types/sequence.ts";
import { SetType } from "../types/set.ts";
import { TreeType } from "../types/tree.ts";
import { type AnyType } from "../types/type.ts";
import { treeView } from "./tree-view.ts";
import { changedKeys, partOf, type View } from "./view.ts";

/** Creates a view that remembers the current content of `store`. */
export function viewOf(type: AnyType, store: Store | undefined, state: State): View {
  const view = emptyView(type, state);
  view(store, [], undefined);
  return view;
}

/** Stops recording changed keys in a store, because nobody observes it any more. */
export function stopRecording(store: Store): void {
  if (store instanceof Leaf) return;
  store.observed = false;
  store.unreported = undefined;
  for (const child of store.children.values()) stopRecording(child);
}

function emptyView(type: AnyType, state: State): View {
  if (type instanceof MapType) return mapView(type.fields, state);
  if (type instanceof MapOfType) return mapOfView(type.entries, state);
  if (type instanceof ListType) return listView(type, state);
  if (type instanceof SetType) return setView(type, state);
  if (type instanceof TreeType) return treeView(type, state, (store) => viewOf(type.values, store, state));
  return type === jsonDocument ? jsonView(state) : leafView(type, state);
}

function leafView(type: AnyType, state: State): View {
  let shown: unknown;
  return (store, path, changes) => {
    const value = type.read(store, state);
    if (isSame(value, shown)) return;
    shown = value;
    changes?.push({ type: "set", path, value: type.read(store, state) });
  };
}

/** Compares the values of two leaves. A multi-value register returns a new array for each read. */
function isSame(a: unknown, b: unknown): boolean {
  if (!Array.isArray(a) || !Array.isArray(b)) return Object.is(a, b);
  return a.length === b.length && a.every((each, i) => Object.is(each, b[i]));
}

function mapView(fields: ReadonlyMap<string, AnyType>, state: State): View {
  const views = Array.from(fields, ([name, type]) => ({ name, view: emptyView(type, state) }));
  return (store, path, changes) => {
    for (const { name, view } of views) view(partOf(store, name), [...path, name], changes);
  };
}

function mapOfView(entries: AnyType, state: State): View {
  const views = new Map<Key, View>();
  return (store, path, changes) => {
    for (const key of changedKeys(store, views, changes)) {
      const [entry, view, at] = [partOf(store, key), views.get(key), [...path, key]];
      if (!entries.isPresent(entry, state)) {
        if (views.delete(key)) changes?.push({ type: "remove", path: at });
      } else if (view === undefined) {
        views.set(key, viewOf(entries, entry, state));
        changes?.push({ type: "set", path: at, value: entries.read(entry, state) });
      } else view(entry, at, changes);
    }
  };
}

function setView(type: SetType<string | number, unknown>, state: State): View {
  const shown = new Set<Key>();
  return (store, path, changes) => {
    for (const key of changedKeys(store, shown, changes)) {
      const isElement = type.isElement(partOf(store, key), state);
      if (isElement === shown.has(key)) continue;
      if (isElement) shown.add(key);
      else shown.delete(key);
      const value = type.elements.fromKey(key as string)!;
      changes?.push({ type: isElement ? "add" : "delete", path, value });
    }
  };
}

function listView(type: ListType<AnyType>, state: State): View {
  const sequence = new Sequence();
  const views = new Map<Key, View>();
  return (store, path, changes) => {
    const keys = changedKeys(store, views, changes);
    const valueOf = (key: Key): Store | undefined => partOf(partOf(store, key), VALUE);
    sequence.update(keys, (key) => type.placeOf(store as Node | undefined, key, state), {
      removed(index, key) {
        views.delete(key);
        changes?.push({ type: "remove", path: [...path, index] });
      },
      inserted(index, key) {
        const value = valueOf(key);
        keys.delete(key);
        views.set(key, viewOf(type.elements, value, state));
        changes?.push({ type: "insert", path: [...path, index], value: type.elements.read(value, state) });
      },
    });
    for (const key of keys) views.get(key)?.(valueOf(key), [...path, sequence.indexOf(key)], changes);
  };
}

/** A JSON value shows an object, an array or a plain value. If that kind changes, the whole value is reported. */
function jsonView(state: State): View {
  let shown: { readonly type: AnyType; readonly view: View } | undefined;
  return (store, path, changes) => {
    const [type, part] = shownPart(store, state);
    if (shown?.type === type) return shown.view(part, path, changes);
    shown = { type, view: viewOf(type, part, state) };
    changes?.push({ type: "set", path, value: type.read(part, state) });
  };
}
