/**
 * A document as JSON and as text, for a reader without the editor's schema, such as a search index.
 *
 * An update does not state the kind of a root, and Yjs 14 does not state the kind of a nested type either, so the kind
 * is inferred from the content. XML becomes ProseMirror's JSON, as y-prosemirror maps it. The nested texts of Lexical
 * and Slate become nodes of the same form, and so does any type whose content would not fit into a string, an array or
 * an object. `write-json.ts` goes the other way.
 */

import type { Json } from "@quorate/kernel";

import { ARRAY, type Branch, MAP, TEXT, XML_ELEMENT, XML_FRAGMENT, XML_HOOK, XML_TEXT } from "../core/branch.ts";
import { EMBED, FORMAT, STRING, type Subdocument, SUBDOCUMENT, TYPE, valueAt } from "../core/content.ts";
import type { Doc } from "../core/doc.ts";
import { DocumentError } from "../core/errors.ts";
import { type Mark, NONE } from "../core/items.ts";
import type { Store } from "../core/store.ts";
import type { Value } from "../wire/any.ts";
import { childTexts, live, MAX_DEPTH } from "./json.ts";

export type { Json } from "@quorate/kernel";
export type JsonObject = { readonly [key: string]: Json };

/** A node in ProseMirror's JSON. */
export type TreeNode = {
  readonly type: string;
  readonly attrs?: JsonObject;
  readonly marks?: readonly JsonObject[];
  readonly content?: readonly TreeNode[];
  text?: string;
};

/** The JSON that a shared type becomes: a string, an array, an object with its keys, or a {@link TreeNode}. */
export type Form = "text" | "array" | "map" | "node";

/** y-prosemirror appends a hash to the name of a mark that may overlap others of its type. */
const MARK_HASH = /--[a-zA-Z0-9+/=]{8}$/;
const BREAK = /^(hardBreak|hard_break|linebreak)$/;
/**
 * Lexical's inline elements. A node that contains them is one line of text, even if it has no text children of its own.
 */
const INLINE = /^(link|autolink|mark)$/;

/**
 * Returns every non-empty root as JSON, by name. A text becomes a string without its formatting, and XML becomes a
 * ProseMirror document. Bytes become a Base64 string, and a bigint a decimal string.
 * @throws DocumentError `too-large` beyond 500 levels.
 */
export function contentOf(doc: Doc): Readonly<Record<string, Json>> {
  const { store } = doc;
  return Object.fromEntries(rootsOf(store).map((root) => [root.name, branchJson(store, root, 0)]));
}

/**
 * Returns the plain text of the root `name`, with one line for each XML block. A root that is neither text nor XML
 * gives "". Without a name, it returns the text of all roots, sorted by name.
 * @throws DocumentError `too-large` beyond 500 levels.
 */
export function textOf(doc: Doc, name?: string): string {
  const { store } = doc;
  const texts = rootsOf(store).flatMap((root) => {
    if (name !== undefined && name !== root.name) return [];
    const form = formOf(store, root);
    if (form === "text") return [childTexts(store, root)];
    return form === "node" ? [linesOf(elementOf(store, root, 0))] : [];
  });
  return texts.join("\n");
}

/** Returns the non-empty roots. They are sorted by name, because replicas create them in different orders. */
function rootsOf(store: Store): readonly Branch[] {
  return [...store.roots.values()]
    .filter((root) => !isEmpty(store, root))
    .toSorted((a, b) => (a.name < b.name ? -1 : 1));
}

/** Whether a shared type has neither children nor keys. */
export function isEmpty(store: Store, branch: Branch): boolean {
  return (branch.children?.length ?? 0) === 0 && keysOf(store, branch).length === 0;
}

/** Chooses the simplest form that holds all values of a shared type. */
export function formOf(store: Store, branch: Branch): Form {
  // Yjs 14 declares all of its types without a name as XML fragments, so that kind says nothing about the content.
  const kind = branch.isRoot ? XML_FRAGMENT : branch.kind;
  if (kind === XML_ELEMENT || kind === XML_TEXT) return "node";
  const forms = new Set<Form>();
  if (keysOf(store, branch).length > 0 || kind === MAP || kind === XML_HOOK) forms.add("map");
  if (kind === TEXT) forms.add("text");
  if (kind === ARRAY) forms.add("array");
  let hasXml = false;
  for (const item of live(store, branch)) {
    const content = store.kind(item);
    if (content === EMBED) return "node";
    if (content === STRING) forms.add("text");
    else if (content === TYPE && isXml(store.content[item] as Branch)) hasXml = true;
    else if (content !== FORMAT) forms.add("array");
  }
  const [form] = forms;
  return form === undefined || forms.size > 1 || (hasXml && form !== "array") ? "node" : form;
}

function isXml({ kind }: Branch): boolean {
  return kind >= XML_ELEMENT && kind !== XML_FRAGMENT;
}

/** Returns a shared type as JSON, in the form that {@link formOf} chooses. */
export function branchJson(store: Store, branch: Branch, depth: number): Json {
  checkDepth(depth);
  const form = formOf(store, branch);
  if (form === "text") return childTexts(store, branch);
  if (form === "map") return keysJson(store, branch, depth);
  if (form === "node") return elementOf(store, branch, depth);
  return Array.from(live(store, branch)).flatMap((item) => {
    const length = store.visible(item);
    return Array.from({ length }, (_, offset) => unitJson(store, item, offset, depth));
  });
}

/** Returns the keys that have a value, in sorted order, each with the item that holds the value. */
export function keysOf(store: Store, { keys }: Branch): readonly (readonly [string, number])[] {
  return Array.from(keys ?? [], ([key, { last }]) => [key, last] as const)
    .filter(([, item]) => item !== NONE && !store.isDeleted(item))
    .toSorted(([a], [b]) => (a < b ? -1 : 1));
}

function keysJson(store: Store, branch: Branch, depth: number): JsonObject {
  return Object.fromEntries(
    keysOf(store, branch).map(([key, item]) => {
      return [key, unitJson(store, item, store.length[item]! - 1, depth)];
    }),
  );
}

/** Returns one unit of an item as JSON. */
export function unitJson(store: Store, item: number, offset: number, depth: number): Json {
  const kind = store.kind(item);
  const value = valueAt(kind, store.content[item]!, offset);
  if (kind === TYPE) return branchJson(store, value as Branch, depth + 1);
  return kind === SUBDOCUMENT ? { guid: (value as Subdocument).guid } : valueJson(value as Value);
}

function valueJson(value: Value): Json {
  if (typeof value === "bigint") return String(value);
  if (typeof value !== "object" || value === null) return value ?? null;
  if (value instanceof Uint8Array) return value.toBase64();
  if (Array.isArray(value)) return value.map(valueJson);
  return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, valueJson(each)]));
}

/** Returns a shared type as a node with attributes and children. */
export function elementOf(store: Store, branch: Branch, depth: number): TreeNode {
  const attrs = keysJson(store, branch, depth);
  const content = childrenOf(store, branch, depth);
  const isDocument = branch.isRoot || branch.kind === XML_FRAGMENT;
  // Lexical and Slate store a node's type among its attributes.
  const names = [attrs["__type"], branch.name, attrs["type"]];
  const name = names.find((each): each is string => typeof each === "string" && each !== "");
  return {
    type: isDocument ? "doc" : (name ?? "element"),
    ...(Object.keys(attrs).length > 0 && { attrs }),
    ...(content.length > 0 && { content }),
  };
}

function childrenOf(store: Store, branch: Branch, depth: number): TreeNode[] {
  checkDepth(depth);
  const nodes: TreeNode[] = [];
  const formats = new Map<string, Value>();
  let marks: readonly JsonObject[] | undefined = [];
  for (const item of live(store, branch)) {
    const kind = store.kind(item);
    if (kind === FORMAT) {
      const { key, value } = store.content[item] as Mark;
      if (value === null) formats.delete(key);
      else formats.set(key, value);
      marks = undefined;
    } else if (kind === STRING) {
      addText(nodes, store.content[item] as string, (marks ??= marksOf(formats)));
    } else if (kind === TYPE) {
      addType(nodes, store, store.content[item] as Branch, (marks ??= marksOf(formats)), depth + 1);
    } else {
      marks ??= marksOf(formats);
      // One item can hold a whole run of values.
      for (let offset = 0; offset < store.visible(item); offset++) {
        const attrs = { value: unitJson(store, item, offset, depth) };
        nodes.push({ type: "embed", attrs, ...(marks.length > 0 && { marks }) });
      }
    }
  }
  return nodes;
}

function addText(nodes: TreeNode[], text: string, marks: readonly JsonObject[]): void {
  const last = nodes.at(-1);
  const isSame = last?.marks === marks || JSON.stringify(last?.marks ?? []) === JSON.stringify(marks);
  if (last?.text !== undefined && isSame) last.text += text;
  else nodes.push({ type: "text", text, ...(marks.length > 0 && { marks }) });
}

function addType(nodes: TreeNode[], store: Store, child: Branch, marks: readonly JsonObject[], depth: number): void {
  if (child.kind === XML_TEXT && keysOf(store, child).length === 0) {
    for (const node of childrenOf(store, child, depth)) nodes.push(node);
    return;
  }
  const node = { ...elementOf(store, child, depth), ...(marks.length > 0 && { marks }) };
  // Lexical stores the attributes of a text in a map that comes before the text.
  if (child.kind === MAP && node.attrs?.["__type"] !== undefined && !BREAK.test(node.type)) node.text = "";
  nodes.push(node);
}

function marksOf(formats: ReadonlyMap<string, Value>): readonly JsonObject[] {
  return [...formats.keys()].toSorted().map((key) => markOf(key, formats.get(key)));
}

/** Returns one formatting attribute of a text as a ProseMirror mark. */
export function markOf(key: string, format: Value): JsonObject {
  const value = valueJson(format);
  const attrs = typeof value === "object" && value !== null ? value : { value };
  const type = key.replace(MARK_HASH, "");
  return Object.keys(attrs).length > 0 ? { type, attrs } : { type };
}

function linesOf({ type, text, content = [] }: TreeNode): string {
  if (text !== undefined) return text;
  if (BREAK.test(type)) return "\n";
  const isLine = content.some((each) => {
    return each.text !== undefined || BREAK.test(each.type) || INLINE.test(each.type);
  });
  return content.map(linesOf).join(isLine ? "" : "\n");
}

/** Refuses nesting that would overflow the call stack. */
export function checkDepth(depth: number): void {
  if (depth > MAX_DEPTH) throw new DocumentError("too-large", "shared types nested too deeply");
}
