/** Reads accounts in the state after any block. */

import { MerklePatriciaTrie } from "@ethereumjs/mpt";
import { getMerkleStateProof, MerkleStateManager } from "@ethereumjs/statemanager";
import { Account, type Address, setLengthLeft, ValueEncoding } from "@ethereumjs/util";

import type { TrieNodes } from "../storage/trie-nodes.ts";
import type { Rules } from "./rules.ts";

export type AccountProof = Awaited<ReturnType<typeof getMerkleStateProof>>;

export class StateView {
  private readonly state: MerkleStateManager;

  constructor(nodes: TrieNodes, common: Rules, root: Uint8Array) {
    const valueEncoding = ValueEncoding.Bytes;
    const trie = new MerklePatriciaTrie({ db: nodes, common, root, useKeyHashing: true, valueEncoding });
    this.state = new MerkleStateManager({ common, trie });
  }

  /** Reads an account. One that does not exist is returned with a nonce and a balance of 0. */
  async account(address: Address): Promise<Account> {
    return (await this.state.getAccount(address)) ?? new Account();
  }

  code(address: Address): Promise<Uint8Array> {
    return this.state.getCode(address);
  }

  /** Reads a storage slot. Both the key and the result have 32 bytes. */
  async storage(address: Address, key: Uint8Array): Promise<Uint8Array> {
    return setLengthLeft(await this.state.getStorage(address, key), 32);
  }

  /** Builds a Merkle proof of an account and some of its storage slots (EIP-1186). */
  proof(address: Address, keys: Uint8Array[]): Promise<AccountProof> {
    return getMerkleStateProof(this.state, address, keys);
  }
}
