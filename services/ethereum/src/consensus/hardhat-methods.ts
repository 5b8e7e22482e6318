/**
 * Tools take a chain with the id 31337 for Hardhat's node. These are the methods without which Hardhat Ignition cannot
 * deploy there. Neither changes the state.
 *
 * Chains with other ids lack them: tools treat a node with `hardhat_metadata` as temporary.
 */

import { numberOf } from "../chain/executed-block.ts";
import type { GenesisAccount } from "../execution/genesis-state.ts";
import { refused } from "../rpc/errors.ts";
import type { Methods, RpcNode } from "../rpc/method.ts";
import { address, quantity, required } from "../rpc/parameters.ts";

const HARDHAT_CHAIN_ID = 31_337;

/**
 * The sender of the published transaction that deploys CreateX, Ignition's factory for CREATE2. Ignition sets this
 * balance and then sends the transaction. The code of CreateX is under the AGPL, so the first block does not contain it.
 */
export const CREATEX_DEPLOYER: readonly [string, GenesisAccount] = [
  "0xed456e05caab11d66c4c797dd6c1d6f9a7f352b5",
  { balance: 4n * 10n ** 17n },
];

export function hardhatMethods({ client, version }: RpcNode): Methods {
  const { chain, rules } = client;
  if (rules.chainId() !== BigInt(HARDHAT_CHAIN_ID)) return {};
  return {
    hardhat_metadata: async () => {
      // Ignition deletes its records when `instanceId` changes. All chains with equal settings have the same block 0.
      const first = await chain.at(1);
      if (first === undefined) throw refused("this node has no block after the genesis yet");
      return {
        clientVersion: version,
        chainId: HARDHAT_CHAIN_ID,
        instanceId: first.hash,
        latestBlockNumber: numberOf(chain.head),
        latestBlockHash: chain.head.hash,
      };
    },
    hardhat_setBalance: async (params) => {
      const account = address(required(params, 0), "address");
      const wanted = quantity(required(params, 1), "balance");
      const { balance } = await client.stateAfter(chain.head).account(account);
      if (balance === wanted) return true;
      throw refused(
        `hardhat_setBalance cannot change a balance on a chain with validators: send ether to ${account.toString()}, or use --chain dev`,
      );
    },
  };
}
