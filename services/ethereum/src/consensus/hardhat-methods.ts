/**
 * Tools assume that a chain with the id 31337 is Hardhat's node. These two methods are the ones that Hardhat Ignition
 * then needs in order to deploy. Neither changes the state.
 *
 * Chains with other ids do not offer them, because tools treat any node that has `hardhat_metadata` as temporary.
 */

import { numberOf } from "../chain/executed-block.ts";
import type { GenesisAccount } from "../execution/genesis-state.ts";
import { refused } from "../rpc/errors.ts";
import type { Methods, RpcNode } from "../rpc/method.ts";
import { address, quantity, required } from "../rpc/parameters.ts";

const HARDHAT_CHAIN_ID = 31_337;

/**
 * The account that deploys CreateX, the CREATE2 factory that Hardhat Ignition uses. Ignition sets the account's balance
 * to this amount, and then sends a published, pre-signed deployment transaction. We cannot put CreateX into the genesis
 * block, because its code is under the AGPL.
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
      // Use block 1's hash as `instanceId`, because all chains with equal settings share block 0. Ignition discards its
      // deployment records when this id changes.
      const first = await chain.hashAt(1);
      if (first === undefined) throw refused("this node has no block after the genesis yet");
      return {
        clientVersion: version,
        chainId: HARDHAT_CHAIN_ID,
        instanceId: first,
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
