/** Shared types as plain values, at any level of nesting. Text becomes a string, XML its source. */

import { setOwn, type Value } from "../wire/any.ts";
import { type Branch, MAP, TEXT, XML_ELEMENT, XML_FRAGMENT, XML_HOOK, XML_TEXT } from "../core/branch.ts";
import { NONE, DELETED, type Mark, UNCOUNTED } from "../core/items.ts";
import { FORMAT, STRING, type Subdocument, SUBDOCUMENT, TYPE, valueAt } from "../core/content.ts";
import { type Doc } from "../core/doc.ts";
import { DocumentError } from "../core/errors.ts";
import { type Store } from "../core/store.ts";

/**
 * Maximum nesting depth to convert. A remote replica can nest types arbitrarily deep, which would overflow the call
 * stack.
 */
export const MAX_DEPTH = 500;

/**
 * Converts a shared type, and everything nested in it, to a plain value.
 * @throws DocumentError `too-large` beyond 500 levels.
 */
export function jsonOf(doc: Doc, branch: Branch): Value {
  return branchJson(doc.store, branch, 0);
}

function branchJson(store: Store, branch: Branch, depth: number): Value {
  if (depth > MAX_DEPTH) throw new DocumentError("too-large", "shared types nested too deeply");
  switch (branch.kind) {
    case MAP:
    case XML_HOOK:
      return mapJson(store, branch, depth);
    case TEXT:
      return childTexts(store, branch);
    case XML_ELEMENT:
    case XML_FRAGMENT:
    case XML_TEXT:
      return xmlSource(store, branch, depth);
    default:
      return listJson(store, branch, depth);
  }
}

/** The children that are not deleted. */
export function* live(store: Store, branch: Branch): Generator<number, void, undefined> {
  for (let item = branch.children?.first ?? NONE; item !== NONE; item = store.next[item]!) {
    if ((store.flags[item]! & DELETED) === 0) yield item;
  }
}

export function childTexts(store: Store, branch: Branch): string {
  let text = "";
  for (const item of live(store, branch)) {
    if (store.kind(item) === STRING) text += store.content[item] as string;
  }
  return text;
}

function listJson(store: Store, branch: Branch, depth: number): Value {
  const values: Value[] = [];
  for (const item of live(store, branch)) {
    if ((store.flags[item]! & UNCOUNTED) !== 0) continue;
    for (let i = 0; i < store.length[item]!; i++) values.push(unitJson(store, item, i, depth));
  }
  return values;
}

function mapJson(store: Store, branch: Branch, depth: number): Value {
  const record: Record<string, Value> = {};
  for (const [key, { last }] of branch.keys ?? []) {
    if (last === NONE || store.isDeleted(last)) continue;
    setOwn(record, key, unitJson(store, last, store.length[last]! - 1, depth));
  }
  return record;
}

function unitJson(store: Store, item: number, offset: number, depth: number): Value {
  const value = valueAt(store.kind(item), store.content[item]!, offset);
  if (store.kind(item) === TYPE) return branchJson(store, value as Branch, depth + 1);
  if (store.kind(item) === SUBDOCUMENT) return { guid: (value as Subdocument).guid };
  return value as Value;
}

/** The source of XML, as Yjs writes it: attributes sorted by name, without escapes. */
export function xmlSource(store: Store, branch: Branch, depth: number): string {
  if (depth > MAX_DEPTH) throw new DocumentError("too-large", "shared types nested too deeply");
  if (branch.kind === XML_TEXT) return formattedSource(store, branch);
  if (branch.kind === XML_HOOK) return "[object Object]";
  let inner = "";
  for (const item of live(store, branch)) {
    if (store.kind(item) === TYPE) {
      const child = store.content[item] as Branch;
      const isXml = child.kind >= XML_ELEMENT && child.kind <= XML_TEXT;
      inner += isXml ? xmlSource(store, child, depth + 1) : shown(branchJson(store, child, depth + 1));
    } else if (store.kind(item) === STRING) {
      // Yjs 14 writes text as a child of the element, without a type of its own.
      inner += store.content[item] as string;
    } else if (store.visible(item) > 0) {
      for (let i = 0; i < store.length[item]!; i++) inner += shown(unitJson(store, item, i, depth));
    }
  }
  if (branch.kind !== XML_ELEMENT) return inner;
  const attributes = [...(branch.keys ?? [])]
    .filter(([, { last }]) => last !== NONE && !store.isDeleted(last))
    .toSorted(([a], [b]) => (a < b ? -1 : 1))
    .map(([key, { last }]) => ` ${key}="${shown(unitJson(store, last, store.length[last]! - 1, depth))}"`);
  const name = branch.name.toLowerCase();
  return `<${name}${attributes.join("")}>${inner}</${name}>`;
}

function formattedSource(store: Store, branch: Branch): string {
  const attributes = new Map<string, Value>();
  let source = "";
  for (const item of live(store, branch)) {
    const kind = store.kind(item);
    if (kind === FORMAT) {
      const { key, value } = store.content[item] as Mark;
      if (value === null) attributes.delete(key);
      else attributes.set(key, value);
      continue;
    }
    source += wrapped(shown(valueText(store, item)), attributes);
  }
  return source;
}

function valueText(store: Store, item: number): Value {
  if (store.kind(item) === STRING) return store.content[item] as string;
  return unitJson(store, item, 0, 0);
}

/**
 * Wraps text in one XML element for each of its formats. The format's name becomes the tag, and the properties of its
 * value become XML attributes.
 */
function wrapped(text: string, attributes: ReadonlyMap<string, Value>): string {
  const tags = [...attributes].toSorted(([a], [b]) => (a < b ? -1 : 1));
  let source = "";
  for (const [name, value] of tags) {
    source += `<${name}`;
    if (typeof value === "object" && value !== null) {
      const entries = Object.entries(value).toSorted(([a], [b]) => (a < b ? -1 : 1));
      for (const [key, item] of entries) source += ` ${key}="${shown(item)}"`;
    }
    source += ">";
  }
  source += text;
  for (const [name] of tags.toReversed()) source += `</${name}>`;
  return source;
}

/** A value inside XML source, converted as in a template string. */
function shown(value: Value): string {
  if (Array.isArray(value)) return value.map((item: Value) => shown(item)).join(",");
  if (value instanceof Uint8Array) return value.join(",");
  return typeof value === "object" && value !== null ? "[object Object]" : String(value);
}
