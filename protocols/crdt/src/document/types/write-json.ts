/**
 * Edits a document so that it matches a JSON value in the format that `export.ts` produces. Only the differences are
 * edited. Everything else keeps its ids, so cursors and concurrent edits stay in place.
 *
 * JSON holds less information than a document: an object may be a plain value or a shared map, and editors store the
 * same tree in different ways. So an existing shared type keeps its kind, and new content copies the structure of the
 * content around it.
 */

import { ARRAY, type Branch, MAP, TEXT, XML_ELEMENT, XML_FRAGMENT, XML_TEXT } from "../core/branch.ts";
import { BINARY, STRING, TYPE } from "../core/content.ts";
import type { Doc } from "../core/doc.ts";
import { DocumentError } from "../core/errors.ts";
import type { Store } from "../core/store.ts";
import { Draft, type Input } from "./draft.ts";
import { checkEditorForms } from "./editor-forms.ts";
import {
  branchJson,
  checkDepth,
  elementOf,
  type Form,
  formOf,
  isEmpty,
  type Json,
  type JsonObject,
  keysOf,
  type TreeNode,
  unitJson,
} from "./export.ts";
import { align, canonical, checkedNode, isObject, nodePiece, type Piece, valuePiece, wordsOf } from "./json-pieces.ts";
import { live } from "./json.ts";
import { SharedArray } from "./list.ts";
import { SharedMap } from "./map.ts";
import { SharedText } from "./text.ts";
import { type Marks, piecesOf, TextEditor } from "./write-text.ts";

/** A word or a child node of the new content. */
interface NewPiece extends Piece {
  readonly word?: string;
  readonly node?: TreeNode;
}

/** The node type that stands for an `XmlText` without attributes, in which y-prosemirror wraps adjacent text nodes. */
const WRAPPER = "#text";
const EMPTY: Readonly<Record<Form, Json>> = { text: "", array: [], map: {}, node: { type: "doc" } };
const NAMES: Readonly<Record<Form, string>> = {
  text: "a string",
  array: "an array",
  map: "an object",
  node: 'an object with "type": "doc"',
};
const BASE64 = /^[A-Za-z0-9+/]*={0,2}$/;

/**
 * Edits a document in one transaction, so that `contentOf` returns `content`. Roots that `content` lacks are emptied.
 * @throws DocumentError `malformed` if the JSON does not have that form, or `too-large` beyond 500 levels. The document
 *   may then be partly changed, so write into a copy if the JSON is not your own.
 * @example
 * const doc = new Doc({ client: 1 });
 * writeContent(doc, { title: "Menu", tags: ["lunch"] });
 */
export function writeContent(doc: Doc, content: Json): void {
  if (!isObject(content)) throw malformed("the content must be an object with the roots by name");
  if (content["type"] === "doc" && Array.isArray(content["content"])) {
    throw malformed('the content needs the name of its root, such as { "default": { "type": "doc", … } }');
  }
  const { store } = doc;
  checkEditorForms(doc, content);
  checkNesting(content, 0);
  const writer = new JsonWriter(doc);
  doc.transact(() => {
    for (const name of new Set([...doc.rootNames(), ...Object.keys(content)])) {
      const root = store.root(name.toWellFormed());
      const form = formOf(store, root);
      if (writer.write(root, Object.hasOwn(content, name) ? content[name]! : EMPTY[form])) continue;
      const expected = isEmpty(store, root) ? "a string, an array or an object" : NAMES[form];
      throw malformed(`the root "${name}" must be ${expected}`);
    }
  });
}

class JsonWriter {
  private readonly doc: Doc;
  private readonly store: Store;
  /** Whether XML elements hold their text directly, as in Yjs 14, instead of in an `XmlText`. */
  private readonly hasBareText: boolean;

  constructor(doc: Doc) {
    const { store } = doc;
    this.doc = doc;
    this.store = store;
    this.hasBareText = store.sequences.some((list) => {
      return list?.key === null && list.branch.kind === XML_ELEMENT && this.holdsText(list.branch);
    });
  }

  /** Gives a shared type this content. Returns false, and changes nothing, if the type cannot hold such content. */
  write(branch: Branch, json: Json): boolean {
    const { store } = this;
    const form = formOf(store, branch);
    const isUntyped = branch.isRoot || branch.kind === XML_FRAGMENT;
    const isOpen = isUntyped && isEmpty(store, branch);
    const old = branchJson(store, branch, 0);
    if (canonical(old) === canonical(json)) return true;
    // A text with embeds is read as a node, so a text accepts both forms.
    const isText = form === "text" || (form === "node" && this.holdsText(branch));
    const type = isUntyped ? "doc" : elementOf(store, branch, 0).type;
    if (typeof json === "string" && (isOpen || isText)) {
      this.writeChildren(branch, [{ type: "text", text: json }], false);
    } else if (Array.isArray(json) && (isOpen || form === "array")) this.writeArray(branch, json);
    else if (!isObject(json)) return false;
    else if (json["type"] === type && (isText || form === "node")) {
      this.writeNode(branch, checkedNode(json, branch.name || type));
    } else if (isOpen || form === "map") this.writeKeys(branch, json);
    else return false;
    return true;
  }

  private holdsText(branch: Branch): boolean {
    const { store } = this;
    return branch.kind === TEXT || Array.from(live(store, branch)).some((item) => store.kind(item) === STRING);
  }

  /**
   * @param like - A sibling map that serves as a template. A new value becomes a shared type if the sibling has a
   *   shared type under the same key.
   */
  private writeKeys(branch: Branch, json: JsonObject, like?: Branch): void {
    const { store } = this;
    const map = new SharedMap(this.doc, branch);
    const old = new Map(keysOf(store, branch));
    const models = new Map(like && keysOf(store, like));
    for (const key of old.keys()) if (!Object.hasOwn(json, key)) map.delete(key);
    for (const [key, value] of Object.entries(json)) {
      const item = old.get(key);
      if (item !== undefined && this.update(item, store.length[item]! - 1, value)) continue;
      // y-prosemirror does not store attributes that are null.
      if (value === null && branch.kind === XML_ELEMENT) map.delete(key);
      else map.set(key, this.inputOf(value, item ?? models.get(key)));
    }
  }

  private writeArray(branch: Branch, values: readonly Json[], like: Branch = branch): void {
    const { store } = this;
    const array = new SharedArray(this.doc, branch);
    const old = Array.from(live(store, branch)).flatMap((item) =>
      Array.from({ length: store.visible(item) }, (_, offset) => {
        return { item, ...valuePiece(unitJson(store, item, offset, 0)) };
      }),
    );
    const wanted = values.map((value) => ({ value, ...valuePiece(value) }));
    const [model] = live(store, like);
    const surplus: number[] = [];
    let at = 0;
    /** The new elements just before `at`. They are inserted together, so that plain values share one item. */
    const run: Input[] = [];
    const flush = (): void => {
      if (run.length > 0) array.insert(at - run.length, run.splice(0));
    };
    for (const [from, to] of align(old, wanted)) {
      if (from === undefined) {
        run.push(this.inputOf(to!.value, model));
        at++;
        continue;
      }
      flush();
      const child = this.branchIn(from.item);
      const isKept = to && (from.keys[0] === to.keys[0] || (child && this.write(child, to.value)));
      if (to && !isKept) array.insert(at, [this.inputOf(to.value, from.item)]);
      if (to) at++;
      if (!isKept) surplus.push(at++);
    }
    flush();
    // Elements are deleted last, because one of them may be the model for the new ones.
    for (const index of surplus.toReversed()) array.delete(index);
  }

  /** Gives a key's value new content in place. Returns false if the value has to be replaced instead. */
  private update(item: number, offset: number, json: Json): boolean {
    const child = this.branchIn(item);
    if (child !== undefined) return this.write(child, json);
    return canonical(unitJson(this.store, item, offset, 0)) === canonical(json);
  }

  /**
   * Converts JSON to a value to insert. If the existing item `model` holds a shared type or bytes, the value gets the
   * same kind where the JSON fits. Otherwise it stays plain JSON.
   */
  private inputOf(json: Json, model: number | undefined): Input {
    const { store } = this;
    if (model !== undefined && store.kind(model) === BINARY && typeof json === "string") {
      if (json.length % 4 === 0 && BASE64.test(json)) return Uint8Array.fromBase64(json);
    }
    const like = this.branchIn(model);
    const form = like && formOf(store, like);
    const draft = (kind: number, fill: (branch: Branch) => void): Draft =>
      new Draft(like!.kind === XML_FRAGMENT ? XML_FRAGMENT : kind, "", (_, branch) => fill(branch));
    if (form === "map" && isObject(json)) return draft(MAP, (map) => this.writeKeys(map, json, like));
    if (form === "array" && Array.isArray(json)) return draft(ARRAY, (array) => this.writeArray(array, json, like));
    if (form === "text" && typeof json === "string") return draft(TEXT, (text) => this.write(text, json));
    if (form === "node" && isObject(json) && json["type"] === "doc")
      return draft(XML_FRAGMENT, (fragment) => this.write(fragment, json));
    return json;
  }

  private writeNode(branch: Branch, { attrs = {}, content = [] }: TreeNode): void {
    this.writeKeys(branch, attrs);
    const wraps = branch.kind === XML_ELEMENT && !this.hasBareText;
    this.writeChildren(branch, wraps ? wrapped(content) : content, true);
  }

  private writeChildren(branch: Branch, nodes: readonly TreeNode[], hasMarks: boolean): void {
    const { store } = this;
    const old = piecesOf(store, branch, (item, offset) => nodePiece(this.nodeOf(item, offset)));
    const { pieces, marks } = newPiecesOf(nodes);
    const parent = branch.isRoot ? undefined : store.sequenceOf(branch.item).branch;
    const isProseMirror = branch.kind === XML_ELEMENT || parent?.kind === XML_ELEMENT;
    const view = new SharedText(this.doc, branch);
    const editor = new TextEditor(view, old.formats, hasMarks ? marks : [], isProseMirror);
    for (const [from, to] of align(old.pieces, pieces)) {
      if (to?.node === undefined) {
        if (from?.item === undefined) editor.replace(from?.word ?? "", to?.word ?? "");
        else editor.delete(1);
        continue;
      }
      const child = this.branchIn(from?.item);
      const isSame = from?.keys[0] === to.keys[0];
      if (child !== undefined && !isSame) this.writeNode(child, to.node);
      if (child !== undefined || isSame) editor.keep(1);
      else {
        editor.embed(this.childOf(to.node));
        if (from !== undefined) editor.delete(1);
      }
    }
    editor.flush();
  }

  /**
   * Describes an existing embed or child as a node, so that it can be compared with the new nodes from
   * {@link newPiecesOf}.
   */
  private nodeOf(item: number, offset: number): TreeNode {
    const { store } = this;
    const child = this.branchIn(item);
    if (child === undefined) return { type: "embed", attrs: { value: unitJson(store, item, offset, 0) } };
    const node = elementOf(store, child, 0);
    return child.kind === XML_TEXT && node.attrs === undefined ? { ...node, type: WRAPPER } : node;
  }

  /** Returns a new child, as the kind of shared type that its editor expects. */
  private childOf(node: TreeNode): Input {
    const { type, attrs = {} } = node;
    if (type === "embed" && attrs["value"] !== undefined) return attrs["value"];
    const kind = kindOf(node);
    return new Draft(kind, kind === XML_ELEMENT ? type : "", (_, branch) => this.writeNode(branch, node));
  }

  private branchIn(item: number | undefined): Branch | undefined {
    const { store } = this;
    return item !== undefined && store.kind(item) === TYPE ? (store.content[item] as Branch) : undefined;
  }
}

/** Chooses the shared type for a new node. Lexical's nodes are recognised by `__type`, and Slate's by `type`. */
function kindOf({ type, attrs = {}, content }: TreeNode): number {
  if (type === WRAPPER || (attrs["type"] === type && content !== undefined)) return XML_TEXT;
  if (attrs["__type"] === undefined) return XML_ELEMENT;
  if (content !== undefined || "__indent" in attrs) return XML_TEXT;
  return type === "linebreak" || "__mode" in attrs || type === "text" ? MAP : XML_ELEMENT;
}

/** Puts each run of adjacent text nodes into a {@link WRAPPER}. */
function wrapped(nodes: readonly TreeNode[]): readonly TreeNode[] {
  const result: TreeNode[] = [];
  let run: TreeNode[] | undefined;
  for (const node of nodes) {
    if (node.text === undefined) {
      run = undefined;
      result.push(node);
    } else if (run === undefined) result.push({ type: WRAPPER, content: (run = [node]) });
    else run.push(node);
  }
  return result;
}

/** Splits nodes into words and children, and returns them with the marks of each unit. */
function newPiecesOf(nodes: readonly TreeNode[]): { pieces: NewPiece[]; marks: Marks[] } {
  const parts: (readonly NewPiece[])[] = [];
  const marks: Marks[] = [];
  let run = "";
  for (const { text, marks: own = [], ...node } of nodes) {
    // Lexical stores a text node in two parts: a map with its attributes, followed by its characters.
    if (text === undefined || node.attrs !== undefined) {
      parts.push(wordsOf(run), [{ node, ...nodePiece(node) }]);
      marks.push(own);
      run = "";
    }
    run += (text ?? "").toWellFormed();
    for (let left = text?.length ?? 0; left > 0; left--) marks.push(own);
  }
  return { pieces: [...parts, wordsOf(run)].flat(), marks };
}

/** Refuses JSON that is too deep for recursion. A level of XML takes two levels of JSON: a node and its list. */
function checkNesting(json: Json, depth: number): void {
  if (typeof json !== "object" || json === null) return;
  checkDepth(depth / 2);
  for (const each of Object.values(json)) checkNesting(each, depth + 1);
}

function malformed(reason: string): DocumentError {
  return new DocumentError("malformed", reason);
}
