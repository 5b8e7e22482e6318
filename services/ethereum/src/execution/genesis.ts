/**
 * Creates the genesis block. Validators with the same settings create the same block, so they need not exchange
 * anything before the chain starts.
 */

import { Block, createBlockHeader } from "@ethereumjs/block";
import { createAccount, createAddressFromString, bytesToHex, hexToBytes, setLengthLeft } from "@ethereumjs/util";
import type { VM } from "@ethereumjs/vm";

import type { ExecutedBlock } from "../chain/executed-block.ts";
import { MULTICALL, MULTICALL_CODE } from "./multicall.ts";
import type { Rules } from "./rules.ts";
import { BEACON_ROOTS_CONTRACT, HISTORY_CONTRACT } from "./system-contracts.ts";
import type { Hex } from "./transactions.ts";
import type { GenesisAccount, Genesis } from "./genesis-state.ts";

/**
 * The standard CREATE2 factory, which deploys contracts to addresses that depend only on their code (EIP-1014).
 * Compilers and wallets expect it on every chain. It is part of the genesis state because its usual deployment, a
 * transaction signed in 2018, depends on gas prices that no longer apply.
 */
const DEPLOYMENT_FACTORY = "0x4e59b44847b379578588920ca78fbf26c0b4956c";

const CONTRACTS: ReadonlyMap<string, GenesisAccount> = new Map([
  [
    HISTORY_CONTRACT,
    {
      balance: 0n,
      nonce: 1n,
      code: "0x3373fffffffffffffffffffffffffffffffffffffffe14604657602036036042575f35600143038111604257611fff81430311604257611fff9006545f5260205ff35b5f5ffd5b5f35611fff60014303065500",
    },
  ],
  [
    BEACON_ROOTS_CONTRACT,
    {
      balance: 0n,
      nonce: 1n,
      code: "0x3373fffffffffffffffffffffffffffffffffffffffe14604d57602036146024575f5ffd5b5f35801560495762001fff810690815414603c575f5ffd5b62001fff01545f5260205ff35b5f5ffd5b62001fff42064281555f359062001fff015500",
    },
  ],
  [
    DEPLOYMENT_FACTORY,
    {
      balance: 0n,
      nonce: 1n,
      code: "0x7fffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffffe03601600081602082378035828234f58015156039578182fd5b8082525050506014600cf3",
    },
  ],
  [MULTICALL, { balance: 0n, nonce: 1n, code: MULTICALL_CODE }],
]);

/** Writes the genesis state and creates its block. The VM must start on the empty state. */
export async function createGenesis({ stateManager }: VM, rules: Rules, genesis: Genesis): Promise<ExecutedBlock> {
  for (const [text, { balance, nonce = 0n, code, storage = {} }] of [...CONTRACTS, ...genesis.accounts]) {
    const address = createAddressFromString(text);
    await stateManager.putAccount(address, createAccount({ balance, nonce }));
    if (code !== undefined) await stateManager.putCode(address, hexToBytes(code));
    for (const [slot, value] of Object.entries(storage)) {
      const key = setLengthLeft(hexToBytes(slot as Hex), 32);
      await stateManager.putStorage(address, key, hexToBytes(value));
    }
  }
  const stateRoot = await stateManager.getStateRoot();
  const { timestamp, gasLimit, baseFeePerGas } = genesis;
  const options = { common: rules };
  const fields = { ...genesis.header, stateRoot, timestamp, gasLimit, baseFeePerGas };
  const header = createBlockHeader(fields, options);
  const block = new Block(header, [], [], [], options);
  return { hash: bytesToHex(header.hash()), block, receipts: [], offenders: [], stateRoot };
}
