/**
 * The RPC methods that sign and send for a development node's own accounts, and for the accounts that it impersonates.
 */

import { bytesToHex } from "@ethereumjs/util";
import { OneAtATime } from "@quorate/kernel";

import { hashOf } from "../execution/transactions.ts";
import { refused } from "../rpc/errors.ts";
import { complete } from "../rpc/fill.ts";
import { readMessage } from "../rpc/message-parameter.ts";
import type { Methods, RpcNode } from "../rpc/method.ts";
import { address, bytes } from "../rpc/parameters.ts";
import { signTypedData } from "./typed-data.ts";
import { impersonate, type Wallet } from "./wallet.ts";

export function walletMethods({ client, send }: RpcNode, wallet: Wallet): Methods {
  const signed = async (given: unknown) => {
    const message = readMessage(given);
    const tx = wallet.sign(await complete(client, message), message.from);
    if (tx === undefined) throw refused(`unknown account ${message.from.toString()}`);
    return tx;
  };
  const keyOf = (account: unknown): Uint8Array => {
    const signer = address(account, "address");
    const key = wallet.keyOf(signer);
    if (key === undefined) throw refused(`unknown account ${signer.toString()}`);
    return key;
  };
  const signMessage = async (account: unknown, message: unknown): Promise<string> => {
    const { eip191Signer } = await import("micro-eth-signer");
    return eip191Signer.sign(bytes(message, "message"), keyOf(account), false);
  };
  const sending = new OneAtATime();
  return {
    eth_accounts: () => wallet.addresses,
    eth_requestAccounts: () => wallet.addresses,
    // Send one transaction at a time, because two concurrent ones would be given the same nonce.
    eth_sendTransaction: ([given]) => sending.run(async () => send(await signed(given))),
    eth_sendUnsignedTransaction: ([given]) => {
      const message = readMessage(given);
      return sending.run(async () => send(impersonate(await complete(client, message), message.from)));
    },
    eth_signTransaction: async ([given]) => {
      const tx = await signed(given);
      return { raw: bytesToHex(tx.serialize()), tx: { hash: hashOf(tx) } };
    },
    eth_sign: ([account, message]) => signMessage(account, message),
    personal_sign: ([message, account]) => signMessage(account, message),
    eth_signTypedData_v4: ([account, data]) => signTypedData(data, keyOf(account)),
  };
}
