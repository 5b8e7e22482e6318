/** The queries and commands with which operators inspect and manage a chain. */

import { bytesToHex, createAddressFromString } from "@ethereumjs/util";

import { type ExecutedBlock, numberOf } from "../chain/executed-block.ts";
import { hashOf, type Hex } from "../execution/transactions.ts";
import type { ExecutionClient } from "../execution-client.ts";
import type { StakeChange } from "../staking/contract.ts";
import type { ValidatorSummary } from "../staking/validator-summary.ts";
import type { AccountProof } from "./account-proof.ts";
import type { ValidatorReport } from "./validator-monitor.ts";

interface BlockSummary {
  readonly height: number;
  readonly hash: string;
  /** Unix time in seconds. */
  readonly timestamp: number;
  readonly proposer: string;
  readonly transactions: readonly string[];
  readonly gasUsed: string;
  readonly isFinal: boolean;
}

interface AccountSummary {
  readonly address: string;
  /** The account's balance in wei, as a decimal string. */
  readonly balance: string;
  readonly nonce: string;
  readonly codeBytes: number;
}

export interface ChainInspection {
  /** Returns the latest `count` blocks, newest first. */
  readonly blocks: (count: number) => Promise<readonly BlockSummary[]>;
  /** Looks up a block by its height or its hash. */
  readonly block: (id: string) => Promise<BlockSummary | undefined>;
  readonly account: (address: string) => Promise<AccountSummary>;
  /** Builds a Merkle proof of an account's state at the head. {@link verifyAccount} checks it. */
  readonly prove: (address: string) => Promise<AccountProof>;
  readonly validators: () => Promise<readonly ValidatorSummary[]>;
  /** Under Byzantine consensus, returns what the validators have done. */
  readonly report?: () => ValidatorReport | undefined;
  /** Makes this node vote to add or remove a validator. Returns false if the node cannot vote. */
  readonly vote: (address: string, authorize: boolean) => Promise<boolean>;
  /**
   * Ends the wait of a validator with a new disk, so that it signs at once. Returns false if it was not waiting, or the
   * reason why it must go on waiting.
   */
  readonly resume: () => Promise<boolean | string>;
  /**
   * Sends a transaction that changes the stake of this node's own validator, and returns its hash. Returns undefined if
   * the node has no key, or if the chain has no stakes.
   * @throws an error that says why the change is refused.
   */
  readonly stake: (change: StakeChange, wei: bigint) => Promise<Hex | undefined>;
}

export function inspectionOf(
  client: ExecutionClient,
  consensus: Pick<ChainInspection, "report" | "resume" | "validators" | "vote" | "stake">,
): ChainInspection {
  const { chain } = client;
  const summary = (executed: ExecutedBlock): BlockSummary => {
    const { hash, block } = executed;
    const { timestamp, coinbase, gasUsed } = block.header;
    return {
      height: numberOf(executed),
      hash,
      timestamp: Number(timestamp),
      proposer: coinbase.toString(),
      transactions: block.transactions.map(hashOf),
      gasUsed: gasUsed.toString(),
      isFinal: numberOf(executed) <= numberOf(chain.finalized),
    };
  };
  return {
    ...consensus,
    blocks: async (count) => {
      const last = numberOf(chain.head);
      const found: BlockSummary[] = [];
      for (let height = last; height >= chain.historyFrom && height > last - count; height--) {
        const block = await chain.at(height);
        if (block !== undefined) found.push(summary(block));
      }
      return found;
    },
    block: async (id) => {
      // The cast is safe because the caller has already validated the id's format.
      const found = await (id.startsWith("0x") ? chain.get(id as Hex) : chain.at(Number(id)));
      return found && summary(found);
    },
    prove: async (text) => {
      const { head } = chain;
      const address = createAddressFromString(text);
      const { accountProof } = await client.stateAfter(head).proof(address, []);
      return { header: bytesToHex(head.block.header.serialize()), address: text, nodes: accountProof };
    },
    account: async (text) => {
      const address = createAddressFromString(text);
      const state = client.stateAfter(chain.head);
      const { balance, nonce } = await state.account(address);
      const codeBytes = (await state.code(address)).length;
      return { address: address.toString(), balance: balance.toString(), nonce: nonce.toString(), codeBytes };
    },
  };
}
