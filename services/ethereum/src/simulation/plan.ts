/**
 * Parses an `eth_simulateV1` request into a plan: each simulated block's number and time, and the calls to execute in
 * it.
 */

import type { BlockHeader } from "@ethereumjs/block";

import type { Message } from "../execution/message.ts";
import type { AccountOverride } from "../execution/overrides.ts";
import { invalidParams, RpcError } from "../rpc/errors.ts";
import { readMessage } from "../rpc/message-parameter.ts";
import { type BlockOverrides, readBlockOverrides, readOverrides } from "../rpc/override-parameters.ts";
import { list, optional, options } from "../rpc/parameters.ts";
import { ERROR_CODES } from "./error-codes.ts";

export interface PlannedBlock {
  readonly number: bigint;
  readonly timestamp: bigint;
  readonly header: Omit<BlockOverrides, "number" | "timestamp">;
  /** The state overrides, which are applied before the block's calls. */
  readonly accounts: readonly AccountOverride[];
  readonly calls: readonly Message[];
}

/** Maximum number of blocks that one `eth_simulateV1` request may simulate. */
const BLOCKS = 256n;
/** Maximum number of calls in one `eth_simulateV1` request, over all its blocks. */
const CALLS = 10_000;
/** Default time between two blocks in seconds, as on Ethereum's main network. */
const PERIOD_S = 12n;

/**
 * Parses the requested blocks, and inserts empty ones where their numbers leave gaps.
 * @throws RpcError if the blocks are out of order, or exceed a limit.
 */
export function planBlocks(value: unknown, base: BlockHeader): readonly PlannedBlock[] {
  const planned: PlannedBlock[] = [];
  let { number, timestamp } = base;
  let calls = 0;
  for (const given of list(value, "blockStateCalls", CALLS)) {
    const block = options(given, "block", ["blockOverrides", "stateOverrides", "calls"]);
    const { number: wanted = number + 1n, ...header } = readBlockOverrides(block["blockOverrides"]);
    if (wanted <= number) throw disorder(ERROR_CODES.blockNumber, "block numbers", wanted, number);
    if (wanted > base.number + BLOCKS) throw new RpcError(ERROR_CODES.limit, "too many blocks");
    for (number++; number < wanted; number++) {
      timestamp += PERIOD_S;
      planned.push({ number, timestamp, header: {}, accounts: [], calls: [] });
    }
    const { timestamp: at = timestamp + PERIOD_S, ...rest } = header;
    if (at <= timestamp) throw disorder(ERROR_CODES.timestamp, "block timestamps", at, timestamp);
    timestamp = at;
    const messages = optional(messageList, block["calls"], "calls") ?? [];
    calls += messages.length;
    if (calls > CALLS) throw new RpcError(ERROR_CODES.limit, "too many calls");
    const accounts = readOverrides(block["stateOverrides"]);
    planned.push({ number, timestamp, header: rest, accounts, calls: messages });
  }
  return planned;
}

function messageList(value: unknown, name: string): readonly Message[] {
  const messages = list(value, name, CALLS).map(readMessage);
  if (messages.some(({ hasBlobs }) => hasBlobs)) throw invalidParams(`invalid ${name}: blobs are not simulated`);
  return messages;
}

function disorder(code: number, what: string, next: bigint, last: bigint): RpcError {
  return new RpcError(code, `${what} must be in order: ${next} <= ${last}`);
}
