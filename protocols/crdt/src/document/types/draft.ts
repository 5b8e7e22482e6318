/** New shared types that are not in a document yet: made from values, or copied from another place. */

import { copyValue, type Value } from "../wire/any.ts";
import { Branch, type Sequence, XML_ELEMENT, XML_HOOK } from "../core/branch.ts";
import { NONE } from "../core/items.ts";
import { BINARY, type Content, copyOf, Subdocument, SUBDOCUMENT, tailOf, TYPE } from "../core/content.ts";
import { type Doc } from "../core/doc.ts";
import { DocumentError } from "../core/errors.ts";
import { compose, integrate } from "../core/integrate.ts";
import { type Store } from "../core/store.ts";

/**
 * A new shared type to be inserted, created by the `draft` functions of the views or by `copy`. It can be inserted
 * several times.
 */
export class Draft {
  readonly kind: number;
  readonly name: string;
  readonly fill: (doc: Doc, branch: Branch) => void;

  constructor(kind: number, name: string, fill: (doc: Doc, branch: Branch) => void) {
    this.kind = kind;
    this.name = name;
    this.fill = fill;
  }
}

/** Values that can be inserted into a document: plain values, bytes, a new shared type, or a subdocument. */
export type Input = Value | Draft | Subdocument;

/** An input that needs an item of its own, because it cannot be part of a run of plain values. */
export type SingleInput = Draft | Subdocument | Uint8Array;

export function isSingle(input: Input): input is SingleInput {
  return input instanceof Draft || input instanceof Subdocument || input instanceof Uint8Array;
}

/**
 * Copies an input, so that the document is not affected if the caller changes the input later.
 * @throws DocumentError `unsupported-value`.
 */
export function copyOfInput(input: Input): Input {
  return input instanceof Draft || input instanceof Subdocument ? input : copyValue(input);
}

/**
 * Inserts a draft, a subdocument or bytes as one item, and returns that item. The caller must already have copied the
 * input.
 */
export function placeOne(doc: Doc, sequence: Sequence, input: SingleInput, left: number, right: number): number {
  if (input instanceof Uint8Array) return place(doc, sequence, BINARY, input, 1, left, right);
  if (input instanceof Subdocument) return place(doc, sequence, SUBDOCUMENT, input, 1, left, right);
  const branch = new Branch(input.kind, input.name);
  const item = place(doc, sequence, TYPE, branch, 1, left, right);
  input.fill(doc, branch);
  return item;
}

function place(
  doc: Doc,
  sequence: Sequence,
  kind: number,
  content: Content,
  length: number,
  left: number,
  right: number,
): number {
  const item = compose(doc.store, doc.log, kind, content, length, left, right);
  integrate(doc.store, sequence, item, left, right);
  return item;
}

/** One item of a copied shared type. */
interface Part {
  readonly kind: number;
  readonly content: Content | Draft;
  readonly length: number;
}

/**
 * Maximum nesting depth to copy. A remote replica can nest types arbitrarily deep, which would overflow the call stack.
 */
const MAX_DEPTH = 500;

/**
 * The current content of a shared type as a draft, formatting included.
 *
 * @throws DocumentError `too-large` beyond 500 levels.
 */
export function draftOf(store: Store, branch: Branch, depth = 0): Draft {
  if (depth > MAX_DEPTH) throw new DocumentError("too-large", "shared types nested too deeply");
  const children: Part[] = [];
  for (let item = branch.children?.first ?? NONE; item !== NONE; item = store.next[item]!) {
    if (!store.isDeleted(item)) children.push(partOf(store, item, 0, depth));
  }
  const keys: (readonly [string, Part])[] = [];
  for (const [key, { last }] of branch.keys ?? []) {
    if (last === NONE || store.isDeleted(last)) continue;
    // A map key's current value is the last element of the last item in the key's list.
    keys.push([key, partOf(store, last, store.length[last]! - 1, depth)]);
  }
  const isNamed = branch.kind === XML_ELEMENT || branch.kind === XML_HOOK;
  return new Draft(branch.kind, isNamed ? branch.name : "", (doc, copy) => {
    for (const part of children) append(doc, doc.store.children(copy), part);
    for (const [key, part] of keys) append(doc, doc.store.keyed(copy, key), part);
  });
}

function partOf(store: Store, item: number, offset: number, depth: number): Part {
  const kind = store.kind(item);
  const content = store.content[item]!;
  const part = kind === TYPE ? draftOf(store, content as Branch, depth + 1) : content;
  return {
    kind,
    content: part instanceof Draft ? part : copyOf(kind, tailOf(kind, part, offset)),
    length: store.length[item]! - offset,
  };
}

function append(doc: Doc, list: Sequence, { kind, content, length }: Part): void {
  if (content instanceof Draft) placeOne(doc, list, content, list.last, NONE);
  else place(doc, list, kind, copyOf(kind, content), length, list.last, NONE);
}
