/**
 * The model of one key in a key-value store, with get, put, del, append and compare-and-set. The key may be absent.
 *
 * The state is a text together with its hash. The hash is computed from left to right, so an append only has to hash
 * the new part. Texts are compared only if their hashes are equal, so the JavaScript engine rarely has to join their
 * parts.
 */

import { unreachable } from "@quorate/kernel";

import type { Model, Traits } from "../model.ts";

/** The value of a key. Null: the key does not exist. */
export type Value = string | number | boolean | null;

/** A value in the form that the model compares. */
export interface Content {
  /**
   * The value as text, or null if the key does not exist. Strings begin with a quotation mark, so that `1` and `"1"`
   * differ.
   */
  readonly text: string | null;
  readonly hash: number;
  /**
   * The most recently appended text. It lets the model tell texts with different endings apart without comparing the
   * rest.
   */
  readonly tail: string;
}

export type KeyValueOp =
  | { readonly type: "get"; readonly value: Content }
  | { readonly type: "put"; readonly value: Content }
  | { readonly type: "append"; readonly text: string }
  | {
      readonly type: "cas";
      readonly from: Content;
      readonly to: Content;
      /** Whether the swap succeeded; undefined if that is unknown. */
      readonly swapped: boolean | undefined;
    };

const ABSENT: Content = { text: null, hash: 0, tail: "" };

/** Converts a value into a state. A deletion is a put of null. */
export function contentOf(value: Value): Content {
  if (value === null) return ABSENT;
  const text = typeof value === "string" ? `"${value}` : String(value);
  return { text, hash: hashOf(text, 1), tail: "" };
}

export const keyValue: Model<Content, KeyValueOp> = {
  name: "key-value",
  initial: ABSENT,
  origin: nameOf(ABSENT),

  apply(state: Content, op: KeyValueOp): Content | undefined {
    switch (op.type) {
      case "get":
        return same(state, op.value) ? state : undefined;
      case "put":
        return op.value;
      case "append":
        return append(state, op.text);
      case "cas":
        if (op.swapped === false) return same(state, op.from) ? undefined : state;
        return same(state, op.from) ? op.to : undefined;
      default:
        return unreachable(op);
    }
  },

  hash: (state: Content): number => state.hash,
  equal: same,

  traits(op: KeyValueOp): Traits {
    switch (op.type) {
      case "get":
        return { effect: `get ${nameOf(op.value)}`, readOnly: true, needs: nameOf(op.value) };
      case "put": {
        const leaves = nameOf(op.value);
        return { effect: `put ${leaves}`, readOnly: false, needs: null, leaves };
      }
      case "append":
        return { effect: `append ${op.text}`, readOnly: false, grows: true };
      case "cas":
        return casTraits(nameOf(op.from), nameOf(op.to), op.swapped);
      default:
        return unreachable(op);
    }
  },

  leaves(op: KeyValueOp): Content | undefined {
    if (op.type === "put") return op.value;
    return op.type === "cas" ? op.to : undefined;
  },

  reaches(state: Content, op: KeyValueOp): boolean {
    if (state.text === null || op.type === "put" || op.type === "append") return true;
    if (op.type === "cas" && op.swapped === false) return true;
    const { text } = op.type === "get" ? op.value : op.from;
    if (text === null || !text.startsWith(state.tail, state.text.length - state.tail.length)) {
      return false;
    }
    return text.startsWith(state.text);
  },
};

function append(state: Content, text: string): Content {
  // An append to a number or boolean is allowed, although the result is not a valid value.
  if (state.text === null) return contentOf(text);
  return { text: state.text + text, hash: hashOf(text, state.hash), tail: text };
}

function casTraits(from: string, to: string, swapped: boolean | undefined): Traits {
  if (swapped === false) return { effect: `not ${from}`, readOnly: true, avoids: from };
  // The name joins two values. It includes the length of `from`, so that different pairs cannot give the same name.
  return { effect: `cas ${from.length} ${from} ${to}`, readOnly: from === to, needs: from, leaves: to };
}

function same(a: Content, b: Content): boolean {
  return a === b || (a.hash === b.hash && a.text === b.text);
}

function nameOf(content: Content): string {
  return content.text ?? "";
}

function hashOf(text: string, seed: number): number {
  let hash = seed;
  for (let i = 0; i < text.length; i++) {
    hash = Math.imul(hash ^ text.charCodeAt(i), 0x01000193);
    hash ^= hash >>> 15;
  }
  return hash;
}
