/**
 * Adds many empty blocks to a development chain, without executing each.
 *
 * An empty block only writes its parent's hash and its timestamp into two system contracts. Nearly all of its cost is
 * computing the new state root. So this code collects the writes of all blocks, and applies them in the last one. The
 * blocks before it keep the old state root.
 */

import { setImmediate as otherEvents } from "node:timers/promises";

import { Block, type BlockHeader, createBlockHeader } from "@ethereumjs/block";
import { RLP } from "@ethereumjs/rlp";
import { type Address, bytesToHex, unpadBytes } from "@ethereumjs/util";

import type { ExecutedBlock } from "../chain/executed-block.ts";
import { type BlockAttributes, startOf } from "../chain/executor.ts";
import { slotKey, startWrites } from "../execution/system-contracts.ts";
import { withEntries } from "../execution/tries.ts";
import type { ExecutionClient } from "../execution-client.ts";

/** Pending storage writes, by contract and slot. */
type Writes = Map<Address, Map<bigint, Uint8Array>>;

/** How many blocks are made canonical at a time. Other requests are served between these batches. */
const AT_ONCE = 256;

/**
 * Appends `count` empty blocks to the chain.
 * @param propose - Returns the attributes of each block, given its parent.
 */
export async function addEmptyBlocks(
  client: ExecutionClient,
  count: number,
  propose: (parent: ExecutedBlock) => BlockAttributes,
): Promise<void> {
  const { chain, rules } = client;
  const writes: Writes = new Map();
  let block = chain.head;
  for (let left = count - 1; left >= 0; left--) {
    const start = startOf(block, propose(block), rules);
    const headerWith = (stateRoot: Uint8Array): BlockHeader => {
      return createBlockHeader({ ...start, stateRoot }, { common: rules });
    };
    let header = headerWith(block.stateRoot);
    collect(writes, header);
    if (left === 0) header = headerWith(await stateWith(client, block, writes));
    block = executed(header);
    await chain.add(block);
    if (left % AT_ONCE !== 0) continue;
    await chain.adopt(block.hash, { safe: block.hash, finalized: block.hash });
    await otherEvents();
  }
}

function collect(writes: Writes, header: BlockHeader): void {
  for (const { address, slot, value } of startWrites(header)) {
    // Skip zero values. The beacon root is 0 in every block here, so its slots stay empty.
    if (value.every((byte) => byte === 0)) continue;
    writes.getOrInsert(address, new Map()).set(slot, value);
  }
}

/** Applies the writes to the state after `parent`, and returns the new state root. */
async function stateWith(client: ExecutionClient, parent: ExecutedBlock, writes: Writes): Promise<Uint8Array> {
  const accounts: (readonly [Uint8Array, Uint8Array])[] = [];
  for (const [address, slots] of writes) {
    const account = await client.stateAfter(parent).account(address);
    if (!account.isContract()) continue;
    const pairs = Array.from(slots, ([slot, value]) => {
      return [slotKey(slot), RLP.encode(unpadBytes(value))] as const;
    });
    account.storageRoot = await withEntries(client.nodes, account.storageRoot, pairs);
    accounts.push([address.bytes, account.serialize()]);
  }
  return withEntries(client.nodes, parent.stateRoot, accounts);
}

function executed(header: BlockHeader): ExecutedBlock {
  const { stateRoot, common } = header;
  const block = new Block(header, [], [], [], { common });
  return { hash: bytesToHex(header.hash()), block, receipts: [], offenders: [], stateRoot };
}
