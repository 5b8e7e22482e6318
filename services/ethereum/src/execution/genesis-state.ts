/** The accounts and parameters with which a chain begins. */

import type { Hex } from "./transactions.ts";

export interface GenesisAccount {
  readonly balance: bigint;
  readonly nonce?: bigint;
  readonly code?: Hex;
  readonly storage?: Readonly<Record<Hex, Hex>>;
}

export interface Genesis {
  /** By address. */
  readonly accounts: ReadonlyMap<string, GenesisAccount>;
  /** In seconds. */
  readonly timestamp: number;
  readonly gasLimit: bigint;
  readonly baseFeePerGas: bigint;
}
