/**
 * JSON documents: objects, arrays and plain values, nested at will, merged part by part (Kleppmann
 * and Beresford, _A conflict-free replicated JSON datatype_, 2017; the dot stores are those of
 * Rinberg et al., _DSON_, 2022).
 *
 * Each path may have an object, an array or a plain value. Setting it replaces the known content.
 * If an object and a plain value are set concurrently, both are kept until the next write. The
 * value then shows an object before an array, and an array before a plain value. Of concurrent
 * plain values the last writer wins.
 */

import { shownValue } from "@quorate/kernel";

import { type Cursor } from "../causal/cursor.ts";
import { type State } from "../causal/state.ts";
import { type Key, type Node, type Store } from "../causal/stores.ts";
import { isArray, type Json, MAX_NESTING, normalJson } from "../values.ts";
import { list, type ListHandle, type ListType } from "./list.ts";
import { mapOf, type MapOfHandle, type MapOfType } from "./map.ts";
import { lww, type RegisterHandle } from "./register.ts";
import { type AnyType, frozen, Handle, presence, Type } from "./type.ts";

/** The path to a value: keys of objects and indexes of arrays. */
export type Path = readonly (string | number)[];

/**
 * The keys under which a JSON node stores its parts. `OBJECT` and `ARRAY` hold dots that mark the kind, so that an
 * empty object or array exists.
 */
const PLAIN = 0;
const OBJECT = 1;
const ENTRIES = 2;
const ARRAY = 3;
const ELEMENTS = 4;

const SHOWN = { object: ENTRIES, array: ELEMENTS, plain: PLAIN } as const;

class JsonType extends Type<Json | undefined, JsonHandle> {
  readonly leaf = false;
  readonly name = "json";
  override readonly collects = true;

  child(key: Key): AnyType {
    switch (key) {
      case PLAIN:
        return lww.json;
      case ENTRIES:
        return entries();
      case ELEMENTS:
        return elements();
      default:
        return presence;
    }
  }

  isKey(key: Key): boolean {
    return typeof key === "number" && key <= ELEMENTS;
  }

  read(store: Store | undefined, state: State): Json | undefined {
    const [type, part] = shownPart(store, state);
    return type.read(part, state) as Json | undefined;
  }

  handle(cursor: Cursor): JsonHandle {
    return new JsonHandle(this, cursor);
  }

  override isPresent(store: Store | undefined, state: State): boolean {
    const children = (store as Node | undefined)?.children;
    return kindOf(store, state) !== "plain" || children?.has(PLAIN) === true;
  }
}

/**
 * Returns the kind of value that a node shows. If concurrent writes left several, an object wins over an array, and an
 * array over a plain value.
 */
function kindOf(store: Store | undefined, state: State): "object" | "array" | "plain" {
  const children = (store as Node | undefined)?.children;
  if (children === undefined) return "plain";
  if (children.has(OBJECT) || entries().isPresent(children.get(ENTRIES), state)) return "object";
  if (children.has(ARRAY) || elements().isPresent(children.get(ELEMENTS), state)) return "array";
  return "plain";
}

/** Returns the type and the store of the part that a JSON node shows as its value. */
export function shownPart(store: Store | undefined, state: State): readonly [AnyType, Store | undefined] {
  const key = SHOWN[kindOf(store, state)];
  return [jsonDocument.child(key), (store as Node | undefined)?.children.get(key)];
}

/** Checks a path, because a caller without types may pass anything, such as an ID that is `undefined`. */
function checkPath(path: Path): void {
  if (!Array.isArray(path)) throw new TypeError(`the path is ${shownValue(path)}, but must be an array`);
  for (const key of path) {
    if (typeof key === "string" || typeof key === "number") continue;
    throw new TypeError(`the path contains ${shownValue(key)}, but must consist of strings and indexes`);
  }
}

class JsonHandle extends Handle<Json | undefined> {
  /** The value at a path, `undefined` if there is none. */
  get(path: Path): Json | undefined {
    return this.find(path)?.value;
  }

  /**
   * Sets the value at a path. Missing objects on the path are created, and properties that are `undefined` are omitted.
   * @throws TypeError if the value is not JSON, and RangeError if it is nested too deeply or an index on the path does
   *   not exist. The document is then unchanged.
   */
  set(path: Path, value: Json): void {
    checkPath(path);
    const normal = normalJson(value, MAX_NESTING - path.length);
    // Only objects are created on the way, so the path must already exist up to its last index.
    const existing = path.findLastIndex((key) => typeof key === "number") + 1;
    let target = this.find(path.slice(0, existing));
    if (target === undefined) throw new RangeError("the index is out of range");
    this.cursor.state.requireTime("a write to a JSON document");
    for (const key of path.slice(existing) as string[]) {
      if (target.kind !== "object") target.become(OBJECT);
      target = target.entries().at(key);
    }
    target.assign(normal);
  }

  /** Removes a value from its object or array. */
  remove(path: Path): void {
    checkPath(path);
    if (path.length === 0) throw new RangeError("the document itself cannot be removed; set it instead");
    const parent = this.find(path.slice(0, -1));
    const key = path.at(-1)!;
    if (typeof key === "number") parent?.elements().remove(key);
    else parent?.entries().remove(key);
  }

  /** Inserts a value before an index of an array. It checks the value as `set` does. */
  insert(path: Path, index: number, value: Json): void {
    const array = this.find(path);
    if (array?.kind !== "array") throw new TypeError("insert needs an array");
    const normal = normalJson(value, MAX_NESTING - path.length - 1);
    this.cursor.state.requireTime("a write to a JSON document");
    array.elements().insert(index).assign(normal);
  }

  /** Moves an element of an array so that its new index is `to`. */
  move(path: Path, from: number, to: number): void {
    const array = this.find(path);
    if (array?.kind !== "array") throw new TypeError("move needs an array");
    array.elements().move(from, to);
  }

  get kind(): "object" | "array" | "plain" {
    return kindOf(this.cursor.peek(), this.cursor.state);
  }

  /** The handle at a path, `undefined` if there is none. */
  private find(path: Path): JsonHandle | undefined {
    checkPath(path);
    return path.reduce<JsonHandle | undefined>((parent, key) => parent?.part(key), this);
  }

  private part(key: string | number): JsonHandle | undefined {
    if (typeof key === "string")
      return this.kind === "object" && this.entries().has(key) ? this.entries().at(key) : undefined;
    const array = this.elements();
    return this.kind === "array" && key >= 0 && key < array.length ? array.at(key) : undefined;
  }

  /**
   * Replaces the content. The value must come from `normalJson`, because an error halfway would lose the old content.
   */
  private assign(value: Json): void {
    if (value === null || typeof value !== "object") {
      this.clearBut(PLAIN);
      return this.plain().set(value);
    }
    this.become(isArray(value) ? ARRAY : OBJECT);
    if (isArray(value)) {
      for (const element of value) this.elements().push().assign(element);
    } else {
      for (const [key, entry] of Object.entries(value)) {
        this.entries().at(key).assign(entry);
      }
    }
  }

  /** Replaces the content by an empty object or array. */
  private become(kind: typeof OBJECT | typeof ARRAY): void {
    this.clearBut(kind);
    this.cursor.child(kind).replace();
  }

  /**
   * Removes the content that this replica has seen at this path, except the part under the key `kept`. The caller
   * replaces that part itself.
   */
  private clearBut(kept: number): void {
    for (const key of [PLAIN, OBJECT, ENTRIES, ARRAY, ELEMENTS]) {
      if (key !== kept) this.cursor.child(key).clear();
    }
  }

  private plain(): RegisterHandle<Json, Json | undefined> {
    return lww.json.handle(this.cursor.child(PLAIN));
  }

  private entries(): MapOfHandle<JsonType> {
    return entries().handle(this.cursor.child(ENTRIES));
  }

  private elements(): ListHandle<JsonType> {
    return elements().handle(this.cursor.child(ELEMENTS));
  }
}

/** A JSON document. Value: JSON, or `undefined` before the first write. */
export const jsonDocument: JsonType = frozen(new JsonType());

const parts: { readonly entries: MapOfType<JsonType>; readonly elements: ListType<JsonType> } = frozen({
  entries: mapOf(jsonDocument),
  elements: list(jsonDocument),
});

/** Returns the type of an object's entries. It is looked up at each use, because the JSON type contains itself. */
function entries(): MapOfType<JsonType> {
  return parts.entries;
}

function elements(): ListType<JsonType> {
  return parts.elements;
}
