/**
 * Sends the transactions with which a validator changes its own stake. The node signs them with the same key as its
 * blocks.
 */

import type { StakeState } from "@quorate/blockchain";
import { createAddressFromPrivateKey } from "@ethereumjs/util";

import { type Hex, withSender } from "../execution/transactions.ts";
import { complete } from "../rpc/fill.ts";
import type { RpcNode } from "../rpc/method.ts";
import { suggestedTip } from "../rpc/suggested-tip.ts";
import { changing, type StakeChange, stakeIn } from "./contract.ts";

export class OwnStake {
  private readonly node: Pick<RpcNode, "client" | "send">;
  private readonly key: Uint8Array;
  private readonly address: ReturnType<typeof createAddressFromPrivateKey>;

  constructor(node: Pick<RpcNode, "client" | "send">, key: Uint8Array) {
    this.node = node;
    this.key = key;
    this.address = createAddressFromPrivateKey(key);
  }

  /**
   * Sends a transaction to the staking contract, and returns its hash.
   * @param value - The amount of a deposit, in wei.
   * @throws RpcError with the reason why the contract refuses it, or Rejection if the pool does.
   */
  async change(change: StakeChange, value: bigint = 0n): Promise<Hex> {
    const { client, send } = this.node;
    const tip = suggestedTip(client);
    // Allow for the base fee to double before a block includes the transaction.
    const fees = { maxFeePerGas: 2n * client.baseFee + tip, maxPriorityFeePerGas: tip };
    const message = { ...changing(change), from: this.address, value, ...fees };
    const tx = await complete(client, message);
    return send(withSender(tx.sign(this.key), this.address));
  }

  /**
   * If this account is admitted and has a stake but no power, sends the empty deposit that activates it. That happens
   * if it was jailed for missing votes, or if it had deposited before the validators admitted it.
   */
  async unjail({ validators, admitted }: Pick<StakeState, "validators" | "admitted">): Promise<void> {
    const { client } = this.node;
    const address = this.address.toString();
    if (!admitted.includes(address) || validators.some((each) => each.address === address)) return;
    const state = client.stateAfter(client.chain.head);
    const { amount, releasedAt } = await stakeIn(state, address);
    if (amount === 0n || releasedAt !== 0n) return;
    const { nonce } = await state.account(this.address);
    const isWaiting = client.pool.nextNonce(this.address, nonce) > nonce;
    if (!isWaiting) await this.change("deposit");
  }
}
