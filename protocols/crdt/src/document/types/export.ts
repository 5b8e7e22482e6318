/**
 * A document as JSON and as text, for a reader without the editor's schema, such as a search index.
 *
 * An update does not state the kind of a root, so it is inferred from the content. XML becomes ProseMirror's JSON, as
 * y-prosemirror maps it. The nested texts of Lexical and Slate become nodes of the same form.
 */

import {
  ARRAY,
  type Branch,
  MAP,
  TEXT,
  UNOPENED,
  XML_ELEMENT,
  XML_FRAGMENT,
  XML_HOOK,
  XML_TEXT,
} from "../core/branch.ts";
import {
  EMBED,
  FORMAT,
  STRING,
  type Subdocument,
  SUBDOCUMENT,
  TYPE,
  valueAt,
} from "../core/content.ts";
import type { Doc } from "../core/doc.ts";
import { DocumentError } from "../core/errors.ts";
import { type Mark, NONE } from "../core/items.ts";
import type { Store } from "../core/store.ts";
import type { Value } from "../wire/any.ts";
import { childTexts, live, MAX_DEPTH } from "./json.ts";

/** What `JSON.parse` returns. */
export type Json = null | boolean | number | string | readonly Json[] | JsonObject;
type JsonObject = { readonly [key: string]: Json };

type TreeNode = {
  readonly type: string;
  readonly attrs?: JsonObject;
  readonly marks?: readonly JsonObject[];
  readonly content?: readonly TreeNode[];
  text?: string;
};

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
  return Object.fromEntries(
    rootsOf(store).map(([root, kind]) => [root.name, branchJson(store, root, kind, 0)]),
  );
}

/**
 * Returns the plain text of the root `name`, with one line for each XML block. A root that is neither text nor XML
 * gives "". Without a name, it returns the text of all roots, sorted by name.
 * @throws DocumentError `too-large` beyond 500 levels.
 */
export function textOf(doc: Doc, name?: string): string {
  const { store } = doc;
  const texts = rootsOf(store).flatMap(([root, kind]) => {
    if (name !== undefined && name !== root.name) return [];
    if (kind === TEXT) return [childTexts(store, root)];
    return kind === ARRAY || kind === MAP ? [] : [linesOf(elementOf(store, root, 0))];
  });
  return texts.join("\n");
}

/**
 * Returns the non-empty roots with their kinds. They are sorted by name, because replicas create them in different
 * orders.
 */
function rootsOf(store: Store): readonly (readonly [root: Branch, kind: number])[] {
  return [...store.roots.values()]
    .map((root) => [root, kindOf(store, root)] as const)
    .filter(([, kind]) => kind !== UNOPENED)
    .toSorted(([a], [b]) => (a.name < b.name ? -1 : 1));
}

/** Infers a root's kind from its content. Returns {@link UNOPENED} for an empty root. */
function kindOf(store: Store, root: Branch): number {
  let found = keysOf(store, root).length > 0 ? MAP : UNOPENED;
  for (const item of live(store, root)) {
    const kind = store.kind(item);
    if (kind === STRING || kind === EMBED || kind === FORMAT) return TEXT;
    const isXml = kind === TYPE && (store.content[item] as Branch).kind >= XML_ELEMENT;
    found = isXml && found !== ARRAY ? XML_FRAGMENT : ARRAY;
  }
  return found;
}

function branchJson(store: Store, branch: Branch, kind: number, depth: number): Json {
  checkDepth(depth);
  if (kind === TEXT) return childTexts(store, branch);
  if (kind === MAP || kind === XML_HOOK) return keysJson(store, branch, depth);
  if (kind !== ARRAY) return elementOf(store, branch, depth);
  return Array.from(live(store, branch)).flatMap((item) => {
    const length = store.visible(item);
    return Array.from({ length }, (_, offset) => unitJson(store, item, offset, depth));
  });
}

/** Returns the keys that have a value, in sorted order, each with the item that holds the value. */
function keysOf(store: Store, { keys }: Branch): readonly (readonly [string, number])[] {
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

function unitJson(store: Store, item: number, offset: number, depth: number): Json {
  const kind = store.kind(item);
  const value = valueAt(kind, store.content[item]!, offset);
  if (kind === TYPE) return branchJson(store, value as Branch, (value as Branch).kind, depth + 1);
  return kind === SUBDOCUMENT ? { guid: (value as Subdocument).guid } : valueJson(value as Value);
}

function valueJson(value: Value): Json {
  if (typeof value === "bigint") return String(value);
  if (typeof value !== "object" || value === null) return value ?? null;
  if (value instanceof Uint8Array) return base64(value);
  if (Array.isArray(value)) return value.map(valueJson);
  return Object.fromEntries(Object.entries(value).map(([key, each]) => [key, valueJson(each)]));
}

function elementOf(store: Store, branch: Branch, depth: number): TreeNode {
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
    } else if (kind === TYPE) addType(nodes, store, store.content[item] as Branch, depth + 1);
    else nodes.push({ type: "embed", attrs: { value: unitJson(store, item, 0, depth) } });
  }
  return nodes;
}

function addText(nodes: TreeNode[], text: string, marks: readonly JsonObject[]): void {
  const last = nodes.at(-1);
  const isSame =
    last?.marks === marks || JSON.stringify(last?.marks ?? []) === JSON.stringify(marks);
  if (last?.text !== undefined && isSame) last.text += text;
  else nodes.push({ type: "text", text, ...(marks.length > 0 && { marks }) });
}

function addType(nodes: TreeNode[], store: Store, child: Branch, depth: number): void {
  if (child.kind === XML_TEXT && keysOf(store, child).length === 0) {
    for (const node of childrenOf(store, child, depth)) nodes.push(node);
    return;
  }
  const node = elementOf(store, child, depth);
  // Lexical stores the attributes of a text in a map that comes before the text.
  if (child.kind === MAP && !BREAK.test(node.type)) node.text = "";
  nodes.push(node);
}

function marksOf(formats: ReadonlyMap<string, Value>): readonly JsonObject[] {
  return [...formats.keys()].toSorted().map((key): JsonObject => {
    const value = valueJson(formats.get(key));
    const attrs = typeof value === "object" && value !== null ? value : { value };
    const type = key.replace(MARK_HASH, "");
    return Object.keys(attrs).length > 0 ? { type, attrs } : { type };
  });
}

function linesOf({ type, text, content = [] }: TreeNode): string {
  if (text !== undefined) return text;
  if (BREAK.test(type)) return "\n";
  const isLine = content.some((each) => {
    return each.text !== undefined || BREAK.test(each.type) || INLINE.test(each.type);
  });
  return content.map(linesOf).join(isLine ? "" : "\n");
}

function checkDepth(depth: number): void {
  if (depth > MAX_DEPTH) throw new DocumentError("too-large", "shared types nested too deeply");
}

/** Browsers and Node both have `btoa`, but this package is compiled without the type definitions of either. */
declare function btoa(binary: string): string;

function base64(bytes: Uint8Array): string {
  let binary = "";
  for (let at = 0; at < bytes.length; at += 8192) {
    binary += String.fromCharCode(...bytes.subarray(at, at + 8192));
  }
  return btoa(binary);
}
