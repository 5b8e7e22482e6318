/**
 * Gives a new node a recent state without executing the blocks that led to it (state sync, or snap sync).
 *
 * The node first downloads the blocks, as `ChainDownload` decides. That proves a final header, and with it the root of
 * the state. It then downloads the state's trie from that root downwards. Each trie node is requested by its hash,
 * which its parent contains, so a false node is noticed at once.
 *
 * Everything that has been verified stays in the store, so another source, or the next start, continues from there.
 */

import { Block as EthereumBlock, createBlockHeaderFromBytesArray } from "@ethereumjs/block";
import { RLP } from "@ethereumjs/rlp";
import { bytesToHex, bytesToUnprefixedHex, KECCAK256_NULL_S, KECCAK256_RLP_S } from "@ethereumjs/util";
import type { Block, Proven } from "@quorate/blockchain";

import type { ExecutedBlock } from "../chain/executed-block.ts";
import { HEADER_BYTES } from "../chain/executor.ts";
import { type OpenExecution, randomAfter } from "../consensus/consensus-adapter.ts";
import { checkpointing, indexing, storing } from "../consensus/engine-blocks.ts";
import { prefixLength } from "../execution/decoding.ts";
import { keccak256 } from "../execution/hashing.ts";
import type { Hex } from "../execution/transactions.ts";
import type { TrustedBlock } from "../settings.ts";
import { type Reference, referencesIn } from "../storage/state-pruning.ts";
import { ANSWER_ITEMS, isFull, SourceFailure } from "./downloads.ts";

/**
 * The hashes of the empty trie and of empty code. Accounts refer to them, but no node stores them. The kind matters,
 * because the code 0x80 has the hash of the empty trie.
 */
const EMPTY = { accounts: KECCAK256_RLP_S, storage: KECCAK256_RLP_S, code: KECCAK256_NULL_S };
/** The length of a hash in hex digits. The key of a trie node or of contract code ends with its hash. */
const HASH_DIGITS = 64;
/** The position of `mixHash` among the fields of an Ethereum header. */
const MIX_HASH = 13;

/**
 * Says what is wrong with the payload of a downloaded block, if anything. The block may come from a forged history,
 * which no correct validator has executed.
 */
export function payloadFault(block: Block, trusted: TrustedBlock | undefined): string | undefined {
  const mixHash = headerFieldsOf(block)[MIX_HASH];
  // This ties the Ethereum block's hash, which operators know, to all blocks of the engine before it. Without the
  // check, a forger could put the trusted payload into a block of its own history.
  if (!(mixHash instanceof Uint8Array) || Buffer.compare(mixHash, randomAfter(block.parent)) !== 0) {
    return "has a payload that does not belong to it";
  }
  if (block.height !== trusted?.height || executedHash(block) === trusted.hash) return undefined;
  return `is ${executedHash(block)}, and not that of --trusted-block`;
}

/** Stores verified blocks that this node will not execute, and records that a download continues after the last. */
export async function storeSkipped({ client, store }: OpenExecution, blocks: readonly Proven[]): Promise<void> {
  const changes = blocks.flatMap(({ hash, header: block }) => {
    const [executed, height] = [executedHash(block), block.height];
    return [storing(hash, block, executed), indexing(height, hash), client.chain.skipping(height, executed)];
  });
  const { header: block, state } = blocks.at(-1)!;
  await store.write([...changes, checkpointing({ block, state, updates: [] })]);
}

/**
 * Downloads the state after a final block, and makes that block the head of the empty chain.
 * @param ask - Asks a source for trie nodes and code.
 * @throws SourceFailure if the source does not answer, lacks the state, or lies.
 */
export async function syncState(
  execution: OpenExecution,
  block: Block,
  ask: (keys: readonly string[]) => Promise<readonly Uint8Array[]>,
): Promise<void> {
  const start = decodeUntrusted(() => withoutResults(block, execution));
  const { nodes, chain } = execution.client;
  const seen = new Set<string>();
  const open: Reference[] = [{ key: bytesToUnprefixedHex(start.stateRoot), kind: "accounts" }];
  const missing: Reference[] = [];
  while (open.length + missing.length > 0) {
    while (open.length > 0 && missing.length < ANSWER_ITEMS) {
      const next = open.pop()!;
      if (seen.has(next.key) || isEmpty(next)) continue;
      seen.add(next.key);
      // A stored node may come from an interrupted download, so its children must be visited too.
      const value = await nodes.peek(next.key);
      if (value === undefined) missing.push(next);
      else open.push(...decodeUntrusted(() => referencesIn(value, next.kind)));
    }
    if (missing.length === 0) continue;
    const values = await ask(missing.map(({ key }) => key));
    if (values.length < missing.length && !isFull(values)) {
      throw new SourceFailure("it lacks a part of the state, which it may have pruned");
    }
    for (const [at, { key, kind }] of missing.splice(0, values.length).entries()) {
      const value = values[at]!;
      if (!matchesKey(key, value)) {
        throw new SourceFailure("it has sent a part of the state that does not match its hash");
      }
      open.push(...decodeUntrusted(() => referencesIn(value, kind)));
      // Copy the value, because a view would keep the whole answer in the cache, with whatever the source has added.
      await nodes.put(key, new Uint8Array(value));
    }
    await nodes.write([]);
  }
  await chain.startAt(start);
}

/** Whether a reference is to the empty trie or to empty code, which no node stores. */
export function isEmpty({ key, kind }: Reference): boolean {
  return key.endsWith(EMPTY[kind].slice(-HASH_DIGITS));
}

/** Whether a trie node or a contract's code has the hash that its key names. */
export function matchesKey(key: string, value: Uint8Array): boolean {
  return bytesToUnprefixedHex(keccak256(value)) === key.slice(-HASH_DIGITS);
}

/**
 * Decodes something that matches its hash, but that the signers of a forged history may have made up.
 * @throws SourceFailure if it is malformed.
 */
function decodeUntrusted<T>(decode: () => T): T {
  try {
    return decode();
  } catch (cause) {
    throw new SourceFailure("its chain has a malformed header or state", { cause });
  }
}

/** Returns a stand-in for a block that was not executed here. Its header is all that the next block needs of it. */
function withoutResults(block: Block, { client }: OpenExecution): ExecutedBlock {
  const options = { common: client.rules };
  const header = createBlockHeaderFromBytesArray(headerFieldsOf(block), options);
  return {
    hash: bytesToHex(header.hash()),
    block: new EthereumBlock(header, [], [], [], options),
    receipts: [],
    offenders: [],
    stateRoot: header.stateRoot,
  };
}

/** Returns the hash by which Ethereum's clients know a block, without executing it. */
export function executedHash(block: Block): Hex {
  return bytesToHex(keccak256(RLP.encode(headerFieldsOf(block))));
}

/** Decodes only the header at the start of a payload. Returns no fields if it is malformed. */
function headerFieldsOf({ payload }: Block): Uint8Array[] {
  try {
    const { data } = RLP.decode(payload.subarray(prefixLength(payload[0] ?? 0), HEADER_BYTES), true);
    // The cast is safe because the callers check the fields that they use.
    return Array.isArray(data) ? (data as Uint8Array[]) : [];
  } catch {
    return [];
  }
}
