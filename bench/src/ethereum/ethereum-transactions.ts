/** Signed transactions for the benchmark of the Ethereum service. */

import { readFileSync } from "node:fs";

import { Wallet } from "ethers";

export interface Signed {
  readonly raw: string;
  readonly from: string;
  readonly nonce: number;
}

interface Fields {
  readonly to?: string | null;
  readonly data?: string;
  readonly gasLimit?: number;
}

const CHAIN_ID = 31_337;
/** The first funded account of Hardhat and of this project. */
const wallet = new Wallet("0xac0974bec39a17e36ba4a6b4d238ff944bacb478cbed5efcae784d7bf4f2ff80");
const RECIPIENT = "0x00000000000000000000000000000000000000aa";
const TOKEN = new URL("../../../services/ethereum/dist/clients/token.fixture.js", import.meta.url);

/** Transactions with consecutive nonces: transfers of 1 wei, unless `fields` say otherwise. */
export async function signTransfers(count: number, nonce: number, fields: Fields = {}): Promise<readonly Signed[]> {
  const fees = { type: 2, maxFeePerGas: 10n ** 11n, maxPriorityFeePerGas: 1n, chainId: CHAIN_ID };
  const common = { to: RECIPIENT, value: 1n, gasLimit: 21_000, ...fees, ...fields };
  const signed: Signed[] = [];
  for (let i = 0; i < count; i++) {
    const raw = await wallet.signTransaction({ ...common, nonce: nonce + i });
    signed.push({ raw, from: wallet.address, nonce: nonce + i });
  }
  return signed;
}

/** Returns the fields of a transaction that deploys the token contract from the Ethereum service's tests. */
export function tokenDeployment(): Fields & { readonly value: bigint } {
  const [bytecode = ""] = /0x60[0-9a-f]{500,}/.exec(readFileSync(TOKEN, "utf8")) ?? [];
  return { to: null, data: bytecode + word(10n ** 18n), gasLimit: 2_000_000, value: 0n };
}

function word(value: bigint): string {
  return value.toString(16).padStart(64, "0");
}
