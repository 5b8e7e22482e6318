/**
 * Gives a new node a recent state without executing the blocks that led to it (state sync, or snap sync).
 *
 * The node trusts nothing but its own genesis block. It first downloads the blocks, and checks each header and its
 * signatures with the validators that the headers before it have established. That proves a final header, and with it
 * the root of the state. It then downloads the state's trie from that root downwards. Each trie node is requested by its
 * hash, which its parent contains, so a false node is noticed at once. A lying source can therefore waste time, but it
 * cannot make this node store anything false.
 *
 * Everything that has been verified stays in the store, so another source, or the next start, continues from there.
 */

import { Block as EthereumBlock, createBlockHeaderFromBytesArray } from "@ethereumjs/block";
import { RLP } from "@ethereumjs/rlp";
import { bytesToHex, bytesToUnprefixedHex, KECCAK256_NULL, KECCAK256_RLP } from "@ethereumjs/util";
import {
  type Block,
  blockCodec,
  type ChainCheckpoint,
  type ConsensusState,
  hashOf,
  type Rules,
  type Verified,
  verifyNext,
} from "@quorate/blockchain";
import { decode, MalformedInput } from "@quorate/kernel";

import type { ExecutedBlock } from "../chain/executed-block.ts";
import type { OpenExecution } from "../consensus/consensus-link.ts";
import { checkpointing, placing, storedBlock, storedCheckpoint, storing } from "../consensus/engine-blocks.ts";
import { crypto } from "../consensus/identity.ts";
import { keccak256 } from "../execution/hashing.ts";
import { type Reference, referencesIn } from "../storage/state-pruning.ts";
import type { Change } from "../storage/store.ts";
import { ANSWER_ITEMS, isFull, SourceFailure, type Wanted } from "./downloads.ts";

export interface StateSyncOptions extends OpenExecution {
  readonly rules: Rules<ConsensusState>;
  /** The engine's genesis block, which is the only block that this node trusts. */
  readonly genesis: ChainCheckpoint;
  /**
   * How many blocks behind the source's head the node starts. That must be enough to make a block final. It also leaves
   * some recent blocks for the node to execute, whose receipts clients need to estimate fees.
   */
  readonly depth: number;
  /**
   * Sends a request to the source.
   * @throws SourceFailure
   */
  readonly ask: (wanted: Wanted) => Promise<readonly Uint8Array[]>;
}

interface Proven extends Verified<ConsensusState> {
  readonly header: Block;
}

/** The hashes of the empty trie and of empty code. Accounts refer to them, but no node stores them. */
const EMPTY = new Set([KECCAK256_RLP, KECCAK256_NULL].map((hash) => bytesToUnprefixedHex(hash)));
/** The length of a hash in hex digits. The key of a trie node or of contract code ends with its hash. */
const HASH_DIGITS = 64;

/**
 * Downloads the blocks and a recent state from one source, and makes that state's block the head of the empty chain.
 * @returns The checkpoint at which the engine must continue, or undefined if the chain is too short to skip any block.
 * @throws SourceFailure if the source does not answer, lacks the state, or lies.
 */
export async function syncState(options: StateSyncOptions): Promise<ChainCheckpoint | undefined> {
  const { client, store } = options;
  const checkpoint = await downloadBlocks(options);
  const { height } = checkpoint.block;
  if (height === 0) return undefined;
  const start = withoutResults((await storedBlock(store, height))!, options);
  await downloadState(start.stateRoot, options);
  await client.chain.startAt(start);
  return checkpoint;
}

/** Verifies and stores all of the source's blocks except the last `depth`. Returns the last stored one. */
async function downloadBlocks(options: StateSyncOptions): Promise<ChainCheckpoint> {
  const { client, store, rules, genesis, depth, ask } = options;
  let final = (await storedCheckpoint(store)) ?? genesis;
  let last: Proven = { hash: hashOf(crypto, final.block), header: final.block, state: final.state };
  const waiting: Proven[] = [];
  for (let hasMore = true; hasMore;) {
    const items = await ask({ type: "blocks", from: last.header.height + 1 });
    hasMore = isFull(items);
    for (const item of items) {
      last = proven(rules, last, item);
      waiting.push(last);
    }
    const changes: Change[] = [];
    for (const { hash, header: block, state } of waiting.splice(0, waiting.length - depth)) {
      const executed = bytesToHex(keccak256(RLP.encode(headerFieldsOf(block))));
      changes.push(storing(hash, block, executed), placing(block.height, hash));
      changes.push(client.chain.skipping(block.height, executed));
      // `updates` (the block's changes to the validator set) can stay empty. The engine needs them only to vote on the
      // next block, which is already decided.
      final = { block, state, updates: [] };
    }
    if (changes.length > 0) await store.write([...changes, checkpointing(final)]);
  }
  return final;
}

/**
 * Decodes the block after `last`, and checks its header, its signatures and its payload's hash.
 * @throws SourceFailure
 */
function proven(rules: Rules<ConsensusState>, last: Proven, item: Uint8Array): Proven {
  const failure = (rule: string) => {
    return new SourceFailure(`its block ${last.header.height + 1} breaks a rule: ${rule}`);
  };
  try {
    const block = decode(blockCodec, item);
    const verified = verifyNext(rules, crypto, last, block);
    if (typeof verified === "string") throw failure(verified);
    if (crypto.hash(block.payload) === block.payloadHash) return { ...verified, header: block };
    throw failure("a header has the payload's hash");
  } catch (error) {
    throw error instanceof MalformedInput ? failure(error.message) : error;
  }
}

/**
 * Downloads the trie nodes and the code that a state consists of.
 * @throws SourceFailure
 */
async function downloadState(root: Uint8Array, options: StateSyncOptions): Promise<void> {
  const { nodes } = options.client;
  const seen = new Set<string>();
  const open: Reference[] = [{ key: bytesToUnprefixedHex(root), kind: "accounts" }];
  const missing: Reference[] = [];
  while (open.length + missing.length > 0) {
    while (open.length > 0 && missing.length < ANSWER_ITEMS) {
      const next = open.pop()!;
      if (seen.has(next.key) || EMPTY.has(next.key.slice(-HASH_DIGITS))) continue;
      seen.add(next.key);
      // A stored node may come from an interrupted download, so its children must be visited too.
      const value = await nodes.peek(next.key);
      if (value === undefined) missing.push(next);
      else open.push(...referencesIn(value, next.kind));
    }
    if (missing.length === 0) continue;
    const values = await options.ask({ type: "nodes", keys: missing.map(({ key }) => key) });
    if (values.length < missing.length && !isFull(values)) {
      throw new SourceFailure("it lacks a part of the state, which it may have pruned");
    }
    for (const [at, { key, kind }] of missing.splice(0, values.length).entries()) {
      const value = values[at]!;
      if (bytesToUnprefixedHex(keccak256(value)) !== key.slice(-HASH_DIGITS)) {
        throw new SourceFailure("it has sent a part of the state that does not match its hash");
      }
      await nodes.put(key, value);
      open.push(...referencesIn(value, kind));
    }
    await nodes.write([]);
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

function headerFieldsOf({ payload }: Block): Uint8Array[] {
  // The cast is safe because correct validators have executed this final block, so its payload is well-formed.
  return RLP.decode(payload)[0] as Uint8Array[];
}
