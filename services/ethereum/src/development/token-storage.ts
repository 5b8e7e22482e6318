/**
 * Makes an ERC-20 token's getter, such as `balanceOf`, return a chosen amount. The token's storage layout is unknown,
 * so this tries each slot that the getter reads.
 */

import { type Address, createZeroAddress, createAddressFromString, hexToBytes } from "@ethereumjs/util";

import type { AccountOverride } from "../execution/overrides.ts";
import type { Hex } from "../execution/transactions.ts";
import type { ExecutionClient } from "../execution-client.ts";
import { runCall } from "../rpc/calls.ts";
import { refused } from "../rpc/errors.ts";
import { word } from "../rpc/format.ts";

/** The selectors of ERC-20. */
const GETTERS = { balanceOf: "0x70a08231", allowance: "0xdd62ed3e" } as const;

/**
 * Finds the storage change that makes the getter return `amount`.
 * @throws RpcError if no single slot has that effect.
 */
export async function tokenOverride(
  client: ExecutionClient,
  token: Address,
  getter: keyof typeof GETTERS,
  accounts: readonly Address[],
  amount: bigint,
): Promise<AccountOverride> {
  const words = accounts.map((account) => account.toString().slice(2).padStart(64, "0"));
  const data = hexToBytes(`${GETTERS[getter]}${words.join("")}`);
  const message = { from: createZeroAddress(), to: token, data };
  const { accessList = [] } = await runCall(client, message, [], { reportAccessList: true });
  const returns = async (address: Hex, slot: Hex, value: bigint): Promise<boolean> => {
    const overrides = { [address]: { stateDiff: { [slot]: word(value) } } };
    const { execResult } = await runCall(client, message, ["latest", overrides]);
    return Buffer.compare(execResult.returnValue, hexToBytes(word(value))) === 0;
  };
  for (const { address, storageKeys } of accessList) {
    for (const slot of storageKeys) {
      // Test the slot with two different values, because the getter might happen to return one of them anyway.
      if (!(await returns(address, slot, amount)) || !(await returns(address, slot, amount ^ 1n))) continue;
      const stateDiff = [{ key: hexToBytes(slot), value: hexToBytes(word(amount)) }];
      return { address: createAddressFromString(address), stateDiff };
    }
  }
  throw refused(`no storage slot contains the result of ${getter} of ${token.toString()}`);
}
