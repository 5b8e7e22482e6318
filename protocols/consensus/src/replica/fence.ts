/**
 * Keeps fencing tokens rising when a cluster continues from older data, as after a restore (replica-S35).
 *
 * Clients have seen tokens that the older data knows nothing of, and no member can tell how high they were. A fixed
 * increase would not do either, because a second restore of the same backup would repeat the tokens of the first. So
 * the new cluster continues at a *floor* that follows from the time at which it began, and that grows faster than any
 * cluster hands out tokens.
 *
 * The floor travels in the new cluster's first command, the *fence*, so every member applies the same one. The fence is
 * a batch of its own, from a client that is named after the cluster. It is therefore executed once, like any batch, and
 * the state itself shows whether that has happened.
 */

import { encode } from "@quorate/kernel";

import { batchCodec, type BatchId } from "./batch.ts";
import type { StateMachine } from "./state-machine.ts";

/** Describes a cluster that continues from older data. */
export interface Continuation {
  readonly clusterId: string;
  /** The time of day at which the cluster began, in milliseconds. */
  readonly sinceMs: number;
}

/** The batch with the fence, and its encoding as a log entry. */
export interface Fence extends BatchId {
  readonly data: Uint8Array;
}

/** The floor is 0 at the beginning of 2026. */
const ZERO_MS = 1_767_225_600_000;
/** The floor grows by half a million each second. */
const TOKENS_PER_MS = 500;
/** Floors have at most 15 digits, which lasts until 2089. A later time comes from a wrong clock, and is ignored. */
const FLOOR_LIMIT = 1e15;
/** The number of tokens to skip if the floor is of no use, because a clock is or was wrong. */
const SKIPPED_TOKENS = 1e9;

/** Returns the batch with which a cluster begins, or undefined if its state machine hands out no tokens. */
export function fenceOf(machine: StateMachine<unknown>, { clusterId, sinceMs }: Continuation): Fence | undefined {
  const floor = (Math.floor(sinceMs) - ZERO_MS) * TOKENS_PER_MS;
  const command = machine.fenceCommand?.(floor > 0 && floor < FLOOR_LIMIT ? floor : 0);
  if (command === undefined) return undefined;
  // No member's name contains a space.
  const id = { client: `fence of ${clusterId}`, incarnation: 1, sequence: 1 };
  const items = [{ session: "", sequence: 0, command }];
  return { ...id, data: encode(batchCodec, { ...id, acknowledged: 1, timeMs: 0, items }) };
}

/** Returns the value at which a counter of tokens continues after a fence with this floor. */
export function fencedToken(latest: number, floor: number): number {
  return floor > latest ? floor : latest + SKIPPED_TOKENS;
}
