/** The sequential specification of keys and transactions. It shares no code with the store. */

import { binaryOf } from "../wire/binary.ts";
import { type KeyValueMessage } from "../wire/methods.ts";

/** A version of a key. A deletion has version 0. */
export interface Pair extends Omit<KeyValueMessage, "key" | "value"> {
  readonly key: string;
  readonly value: string;
}

/** The existing keys, in order. */
export type State = readonly Pair[];

/** An operation of a transaction. A key that ends with `/` stands for all keys with this prefix. */
export type Operation =
  | { readonly type: "get" | "delete"; readonly key: string }
  | { readonly type: "put"; readonly key: string; readonly value: string; readonly lease: string };

export interface Transaction {
  /** The transaction's condition: one of the key's revisions must equal `equals`. A missing key has revision 0. */
  readonly guard?: { readonly key: string; readonly field: "modRevision" | "createRevision"; readonly equals: number };
  readonly success: readonly Operation[];
  readonly failure: readonly Operation[];
}

export interface Answer {
  readonly succeeded: boolean;
  /** For each operation, the pairs that it has read, replaced or deleted. */
  readonly found: readonly State[];
}

/**
 * Executes a transaction on the model, and returns its answer and its changes.
 * @param revision - The revision that the changes get, if there are any.
 */
export function execute(
  before: State,
  { guard, success, failure }: Transaction,
  revision: number,
): Answer & { readonly changes: readonly Pair[] } {
  const succeeded = guard === undefined || (select(before, guard.key)[0]?.[guard.field] ?? 0) === guard.equals;
  const changes: Pair[] = [];
  const found = (succeeded ? success : failure).map((operation) => {
    const pairs = select(changed(before, changes), operation.key);
    if (operation.type === "delete") changes.push(...deletions(pairs, revision));
    if (operation.type === "put") {
      const { key, value, lease } = operation;
      const { createRevision = revision, version = 0 } = pairs[0] ?? {};
      changes.push({ key, value, lease, createRevision, modRevision: revision, version: version + 1 });
    }
    return pairs;
  });
  return { succeeded, found, changes };
}

export function select(pairs: readonly Pair[], key: string): readonly Pair[] {
  const isPrefix = key.endsWith("/");
  return pairs.filter((pair) => (isPrefix ? pair.key.startsWith(key) : pair.key === key));
}

export function changed(state: State, changes: readonly Pair[]): State {
  if (changes.length === 0) return state;
  return state
    .filter(({ key }) => changes.every((change) => change.key !== key))
    .concat(changes.filter(({ version }) => version > 0))
    .toSorted((a, b) => (a.key < b.key ? -1 : 1));
}

export function deletions(pairs: readonly Pair[], modRevision: number): readonly Pair[] {
  return pairs.map(({ key }) => ({ key, value: "", lease: "", createRevision: 0, modRevision, version: 0 }));
}

/** Converts a key-value pair from a response or from the store into the model's form. */
export function pairOf(kv: Omit<KeyValueMessage, "key"> & { readonly key: string | Uint8Array }): Pair {
  const { lease, createRevision, modRevision, version } = kv;
  const key = typeof kv.key === "string" ? kv.key : binaryOf(kv.key);
  return { key, value: binaryOf(kv.value).trimEnd(), lease, createRevision, modRevision, version };
}

/** Formats pairs with all their fields, so that comparing the texts compares the pairs. */
export function pairsText(pairs: readonly Pair[]): string {
  const texts = pairs.map(({ key, value, lease, createRevision, modRevision, version }) => {
    return `${key}=${value} v${version} @${createRevision}..${modRevision}${lease && ` lease ${lease}`}`;
  });
  return `[${texts.join(", ")}]`;
}
