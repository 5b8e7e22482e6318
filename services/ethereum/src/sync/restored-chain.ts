/**
 * Verifies a restored chain before the node uses it, so that a backup from a damaged disk, or one that somebody has
 * changed, cannot alter a balance or a log.
 *
 * This happens at the node's first start and not in `quorate restore`, because the proof begins at the genesis block.
 * That must come from the operator's own settings, and not from the backup. The validators' signatures prove each
 * header from there on, as they do for a download. The headers' roots then prove the receipts and the states, so no
 * block has to be executed again.
 */

import {
  type Block,
  type ConsensusState,
  hashOf,
  type Rules,
  stateHashOf,
  type Verified,
  verifyNext,
} from "@quorate/blockchain";
import { ServerError } from "@quorate/service/settings";
import { createTxFromRLP } from "@ethereumjs/tx";
import { bytesToHex, bytesToUnprefixedHex, createContractAddress, equalsBytes } from "@ethereumjs/util";

import { type ExecutedBlock, numberOf } from "../chain/executed-block.ts";
import { encodePayload } from "../chain/executor.ts";
import type { OpenExecution } from "../consensus/consensus-adapter.ts";
import { executedHashOf, storedBlock, storedCheckpoint, storedHash } from "../consensus/engine-blocks.ts";
import { crypto } from "../consensus/identity.ts";
import { listRoot } from "../execution/tries.ts";
import { rawReceipts } from "../rpc/raw-methods.ts";
import { logKeys } from "../storage/log-index.ts";
import { type Reference, referencesIn } from "../storage/state-pruning.ts";
import { nodeKeys } from "../storage/trie-nodes.ts";
import { GUARD_PREFIX } from "./signing-guard.ts";
import { executedHash, isEmpty, matchesKey, payloadFault } from "./state-sync.ts";

/** The key that a restored store has until it is verified. */
export const UNVERIFIED: string = `${GUARD_PREFIX}unverified`;
const KEYS_AT_ONCE = 1000;

/**
 * Verifies the store if it was restored, and records that it has passed.
 * @param onBegin - Called before the work, which takes a while on a long chain.
 * @throws ServerError if a part of the store is false or missing.
 */
export async function verifyRestored(
  execution: OpenExecution,
  rules: Rules<ConsensusState>,
  genesis: Block,
  onBegin: () => void,
): Promise<void> {
  const { store } = execution;
  if ((await store.get(UNVERIFIED)) === undefined) return;
  onBegin();
  const fault = (await chainFault(execution, rules, genesis)) ?? (await stateFault(execution));
  if (fault === undefined) return store.write([[UNVERIFIED, undefined]]);
  const reason = `the restored Ethereum chain is damaged or forged, because ${fault}: restore another backup into a new directory`;
  throw new ServerError({ code: "settings", reason });
}

async function chainFault(
  execution: OpenExecution,
  rules: Rules<ConsensusState>,
  genesis: Block,
): Promise<string | undefined> {
  const {
    store,
    client: { chain },
  } = execution;
  if ((await chain.at(0))?.hash !== chain.genesis.hash) return "block 0 is not the genesis block";
  let last: Verified<ConsensusState> = {
    hash: hashOf(crypto, genesis),
    header: genesis,
    state: rules.initial(genesis),
  };
  for (let height = 1; height <= numberOf(chain.head); height++) {
    const block = await storedBlock(store, height);
    if (block === undefined) return `block ${height} is missing`;
    const verified = verifyNext(rules, crypto, last, block);
    if (typeof verified === "string") return `block ${height} breaks a rule (${verified})`;
    if (crypto.hash(block.payload) !== block.payloadHash) return `block ${height} does not match its hash`;
    const fault = payloadFault(block, undefined) ?? (await storedFault(execution, block, verified.hash));
    if (fault !== undefined) return `block ${height} ${fault}`;
    last = verified;
  }
  for (const block of [chain.genesis, chain.head, chain.safe, chain.finalized]) {
    const isInChain = (await chain.hashAt(numberOf(block))) === block.hash;
    if (!isInChain || !hasOwnState(block)) return `its block ${block.hash} is not part of the chain`;
  }
  const checkpoint = await storedCheckpoint(store);
  const isAtHead =
    checkpoint !== undefined &&
    hashOf(crypto, checkpoint.block) === last.hash &&
    stateHashOf(crypto, checkpoint.state) === stateHashOf(crypto, last.state);
  return isAtHead ? undefined : "its validators are not those of its last block";
}

/** Compares what the node would serve for a height with that height's proven block. */
async function storedFault(
  { client: { chain }, store }: OpenExecution,
  block: Block,
  engineHash: string,
): Promise<string | undefined> {
  const { height } = block;
  const hash = executedHash(block);
  const isIndexed =
    (await storedHash(store, height)) === engineHash &&
    (await executedHashOf(store, engineHash)) === hash &&
    (await chain.hashAt(height)) === hash;
  if (!isIndexed) return "is not the one in the index";
  const executed = await chain.get(hash);
  // If the backed-up node had not executed a block yet, the backup has at most that block's header.
  const { first = Infinity, last = 0 } = chain.skipped ?? {};
  const isSkipped = first <= height && height <= last;
  if (executed === undefined) return isSkipped ? undefined : "has no receipts";
  if (executed.hash !== hash || !hasOwnState(executed)) return "has another header or state";
  if (isSkipped && executed.receipts.length === 0) return undefined;
  if (!equalsBytes(encodePayload(executed), block.payload)) return "has other transactions";
  if (!hasOwnReceipts(executed)) return "has other receipts";
  for (const tx of executed.block.transactions) {
    const found = await chain.find(bytesToHex(tx.hash()));
    if (found?.block.hash !== hash) return "has a transaction that the index lacks";
  }
  for (const key of logKeys(executed))
    if ((await store.get(key)) === undefined) return "has a log that the index lacks";
  return undefined;
}

function hasOwnState({ block, stateRoot }: ExecutedBlock): boolean {
  return equalsBytes(block.header.stateRoot, stateRoot);
}

function hasOwnReceipts(executed: ExecutedBlock): boolean {
  const { header, transactions } = executed.block;
  if (executed.receipts.length !== transactions.length) return false;
  if (!equalsBytes(listRoot(rawReceipts(executed)), header.receiptTrie)) return false;
  // The root covers neither of these two addresses. A stored transaction takes its sender from the receipt, so it has
  // to be decoded again.
  return executed.receipts.every(({ sender, contract, succeeded }, at) => {
    const tx = transactions[at]!;
    if (!createTxFromRLP(tx.serialize(), { common: tx.common }).getSenderAddress().equals(sender)) return false;
    const created = tx.to === undefined && succeeded ? createContractAddress(sender, tx.nonce) : undefined;
    return contract?.toString() === created?.toString();
  });
}

/** Checks that every part of every state matches its hash, and that the last state is complete. */
async function stateFault({ client: { chain, nodes }, store }: OpenExecution): Promise<string | undefined> {
  for await (const keys of nodeKeys(store, KEYS_AT_ONCE)) {
    const values = await Promise.all(keys.map((key) => nodes.peek(key)));
    // A value may be gone by now, because this node prunes old states meanwhile.
    if (values.some((value, at) => value !== undefined && !matchesKey(keys[at]!, value))) {
      return "a part of its state does not match its hash";
    }
  }
  const seen = new Set<string>();
  const open: Reference[] = [{ key: bytesToUnprefixedHex(chain.head.stateRoot), kind: "accounts" }];
  for (let next = open.pop(); next !== undefined; next = open.pop()) {
    if (seen.has(next.key) || isEmpty(next)) continue;
    seen.add(next.key);
    const value = await nodes.peek(next.key);
    if (value === undefined) return "a part of its last state is missing";
    open.push(...referencesIn(value, next.kind));
  }
  return undefined;
}
