/** Runs one etcd transaction, optionally on the condition that a lock is still held. */

import { type CompareMessage, METHODS, type RequestOpMessage } from "@quorate/etcd/wire";

import type { Committed, HeldLock } from "../service.ts";
import type { Caller } from "./endpoints.ts";
import { isAt, rangeIn, rangeOf, rangeOperation } from "./messages.ts";

export async function transact(
  endpoints: Caller,
  conditions: readonly CompareMessage[],
  operations: readonly RequestOpMessage[],
  place: HeldLock | undefined,
): Promise<Committed> {
  const held = place && isAt("createRevision", place.proof, place.token);
  const { header, succeeded, responses } = await endpoints.call(METHODS.txn, {
    compare: held === undefined ? conditions : [held, ...conditions],
    success: operations,
    // On failure, read the lock's key, so that we can tell a lost lock from a conflict.
    failure: place === undefined ? [] : [rangeOperation(rangeOf(place.proof))],
  });
  if (succeeded) {
    const deleted = responses.map(({ response }) => {
      return response?.type === "responseDeleteRange" ? response.value.deleted : 0;
    });
    const sum = deleted.reduce((all, each) => all + each, 0);
    return { type: "committed", revision: header?.revision ?? 0, deleted: sum };
  }
  const isHeld = place === undefined || rangeIn(responses[0]).kvs[0]?.createRevision === place.token;
  return { type: isHeld ? "conflict" : "lost" };
}
