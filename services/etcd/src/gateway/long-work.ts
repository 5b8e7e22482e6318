/**
 * Helpers for calls whose duration grows with the size of the store, such as hashing and defragmentation. As in etcd,
 * the server sets no timeout for them.
 */

import { messageOf } from "@quorate/kernel";
import { setTimeout as pause } from "node:timers/promises";

import { ValueLost } from "@quorate/consensus";
import { type ServerCall, Status, type StatusCode } from "@quorate/grpc";

import type { EtcdStore } from "../state/store.ts";
import { inSteps } from "./steps.ts";

/** Pause between two attempts to remove compacted history while a reader still needs it. */
const RETRY_MS = 50;

/** Calls `respond` after the work, unless the call has ended. */
export function respondAfter<T>(call: ServerCall, work: Promise<T>, respond: (result: T) => void): void {
  work.then((result) => (call.done ? undefined : respond(result))).catch((error: unknown) => abort(call, error));
}

/** Ends a call after an error. */
export function abort(call: ServerCall, error: unknown): void {
  const reason = messageOf(error);
  call.finish(error instanceof ValueLost ? statusOf(error) : Status.internal, `etcdserver: ${reason}`);
}

/**
 * Chooses the status for a damaged value. `unavailable` makes clients retry, which helps unless the value's repair has
 * failed for good.
 */
function statusOf({ isFinal }: ValueLost): StatusCode {
  return isFinal ? Status.dataLoss : Status.unavailable;
}

/** Resolves when compacted history is removed, or the call has ended. See {@link EtcdStore.sweepInSteps}. */
export async function swept(call: ServerCall, store: EtcdStore, isThorough: boolean): Promise<void> {
  // oxlint-disable-next-line no-await-in-loop -- the attempts follow each other
  while (!call.done && !(await inSteps(store.sweepInSteps(isThorough), () => !call.done))) await pause(RETRY_MS);
}
