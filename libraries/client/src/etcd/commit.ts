/** Commits changes as one etcd transaction, optionally on the condition that a lock is still held. */

import type { Limit } from "@quorate/calls";
import { binaryOf, prefixEnd } from "@quorate/etcd/wire";

import { bytesOfValue } from "../keys.ts";
import { OWN_KEYS } from "../own-keys.ts";
import type { Commit, Committed, KeyChange } from "../backend.ts";
import type { Endpoints } from "./endpoints.ts";
import { rangeOf } from "./messages.ts";
import { binaryKey, type Comparison, type Operation, TXN } from "./txn.ts";

export async function commit(
  endpoints: Endpoints,
  { changes, conditions = [], places = [] }: Commit,
  limit: Limit | undefined,
): Promise<Committed> {
  const compare = conditions.map(({ key, revision }): Comparison => ({ key: binaryKey(key), is: "at", revision }));
  // A holder's entry has not changed since it was created, at the revision that is its token.
  for (const { id, token } of places) compare.push({ key: id, is: "at", revision: token });
  // On failure, read the entries, so that we can tell a lost lock from a conflict.
  const failure = places.map(({ id }): Operation => ({ type: "get", key: id }));
  const txn = { compare, success: changes.flatMap(operationsOf), failure };
  const { revision, succeeded, results } = await endpoints.call(TXN, txn, { limit });
  if (succeeded) return { type: "committed", revision, deleted: results.reduce((sum, { count }) => sum + count, 0) };
  return { type: places.every(({ token }, index) => results[index]?.revision === token) ? "conflict" : "lost" };
}

function operationsOf(change: KeyChange): readonly Operation[] {
  if (change.type === "put") {
    return [{ type: "put", key: binaryKey(change.key), value: bytesOfValue(change.value), lease: "" }];
  }
  const range = rangeOf(change.keys);
  const all = { type: "delete", key: binaryOf(range.key), rangeEnd: binaryOf(range.rangeEnd) } as const;
  if (typeof change.keys === "string") return [all];
  const { prefix } = change.keys;
  if (prefix.startsWith(OWN_KEYS)) return [];
  if (!OWN_KEYS.startsWith(prefix)) return [all];
  // A short prefix, such as the empty one, includes the client's own keys. Delete what lies before and after them.
  return [
    { ...all, rangeEnd: OWN_KEYS },
    { ...all, key: prefixEnd(OWN_KEYS) },
  ];
}
