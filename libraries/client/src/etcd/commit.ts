/** Commits changes as one etcd transaction, optionally on the condition that a lock is still held. */

import type { Limit } from "@quorate/calls";
import { binaryOf, prefixEnd } from "@quorate/etcd/wire";
import { RESERVED } from "@quorate/kernel/lock-queue";

import { bytesOfValue } from "../keys.ts";
import type { Commit, Committed, KeyChange } from "../backend.ts";
import type { Endpoints } from "./endpoints.ts";
import { rangeOf } from "./messages.ts";
import { binaryKey, type Comparison, type Operation, TXN } from "./txn.ts";

export async function commit(
  endpoints: Endpoints,
  { changes, conditions = [], place }: Commit,
  limit: Limit | undefined,
): Promise<Committed> {
  const compare = conditions.map(({ key, revision }): Comparison => ({ key: binaryKey(key), is: "at", revision }));
  // A holder's entry has not changed since it was created, at the revision that is its token.
  if (place !== undefined) compare.push({ key: place.id, is: "at", revision: place.token });
  // On failure, read the entry, so that we can tell a lost lock from a conflict.
  const failure: Operation[] = place === undefined ? [] : [{ type: "get", key: place.id }];
  const txn = { compare, success: changes.flatMap(operationsOf), failure };
  const { revision, succeeded, results } = await endpoints.call(TXN, txn, { limit });
  if (succeeded) return { type: "committed", revision, deleted: results.reduce((sum, { count }) => sum + count, 0) };
  return { type: place === undefined || results[0]?.revision === place.token ? "conflict" : "lost" };
}

function operationsOf(change: KeyChange): readonly Operation[] {
  if (change.type === "put") {
    return [{ type: "put", key: binaryKey(change.key), value: bytesOfValue(change.value), lease: "" }];
  }
  const range = rangeOf(change.keys);
  const all = { type: "delete", key: binaryOf(range.key), rangeEnd: binaryOf(range.rangeEnd) } as const;
  if (typeof change.keys === "string") return [all];
  const [{ prefix }, reserved] = [change.keys, `${RESERVED}/`];
  if (prefix.startsWith(reserved)) return [];
  if (!reserved.startsWith(prefix)) return [all];
  // A short prefix, such as the empty one, includes the locks. Delete what lies before and after them.
  return [
    { ...all, rangeEnd: reserved },
    { ...all, key: prefixEnd(reserved) },
  ];
}
