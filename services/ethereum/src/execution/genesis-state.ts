/** The accounts and parameters with which a chain begins. */

import type { Hex } from "./transactions.ts";

export interface GenesisAccount {
  readonly balance: bigint;
  readonly nonce?: bigint;
  readonly code?: Hex;
  readonly storage?: Readonly<Record<Hex, Hex>>;
}

export interface Genesis {
  /** The initial accounts, by address. */
  readonly accounts: ReadonlyMap<string, GenesisAccount>;
  /** The genesis block's time, in Unix seconds. */
  readonly timestamp: number;
  readonly gasLimit: bigint;
  readonly baseFeePerGas: bigint;
  /** Further header fields from a genesis file. They affect only the hash of block 0. */
  readonly header?: {
    readonly coinbase?: Hex;
    readonly difficulty?: bigint;
    readonly extraData?: Hex;
    readonly mixHash?: Hex;
    readonly nonce?: Hex;
  };
}
