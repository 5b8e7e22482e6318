/**
 * The methods with which tests control a development chain. Hardhat and Foundry have the same ones
 * with different prefixes.
 */

import { bytesToHex, setLengthLeft } from "@ethereumjs/util";
import { OneAtATime } from "@quorate/kernel";

import { numberOf } from "../chain/executed-block.ts";
import { type AccountOverride, applyOverrides } from "../execution/overrides.ts";
import { hashOf } from "../execution/transactions.ts";
import { invalidParams, refused } from "../rpc/errors.ts";
import { complete } from "../rpc/fill.ts";
import { hex } from "../rpc/format.ts";
import { readMessage } from "../rpc/message-parameter.ts";
import type { Method, Methods, RpcNode } from "../rpc/method.ts";
import { address, bytes, fields, hash, optional, quantity, required } from "../rpc/parameters.ts";
import type { DevelopmentChain } from "./development-chain.ts";
import { signTypedData } from "./typed-data.ts";
import { type Wallet } from "./wallet.ts";

const PREFIXES = ["hardhat", "anvil"] as const;
/** Blocks of one call. */
const BLOCKS = 100_000;
/** Timers with a longer time would fire at once. */
const INTERVAL_MS = 2 ** 31 - 1;

export function developmentMethods(
  node: RpcNode,
  chain: DevelopmentChain,
  wallet: Wallet,
): Methods {
  const named = { ...accountMethods(chain), ...controlMethods(node, chain, wallet) };
  const prefixed = PREFIXES.flatMap((prefix) => {
    return Object.entries(named).map(([name, method]) => [`${prefix}_${name}`, method] as const);
  });
  return { ...timeMethods(chain), ...walletMethods(node, wallet), ...Object.fromEntries(prefixed) };
}

/** Time, mining and snapshots: the methods that began with ganache. */
function timeMethods(chain: DevelopmentChain): Methods {
  return {
    evm_snapshot: () => hex(chain.snapshot()),
    evm_revert: ([id]) => chain.revert(number(required([id], 0), "snapshot")),
    evm_increaseTime: ([seconds]) => {
      chain.offset += number(required([seconds], 0), "seconds");
      return chain.offset;
    },
    evm_setNextBlockTimestamp: ([timestamp]) => {
      chain.setNextTimestamp(number(required([timestamp], 0), "timestamp"));
      return null;
    },
    evm_mine: async ([given]) => {
      const isObject = typeof given === "object" && given !== null;
      const options = isObject ? fields(given, "options") : { timestamp: given };
      const timestamp = optional(number, options["timestamp"], "timestamp");
      if (timestamp !== undefined) chain.setNextTimestamp(timestamp);
      await chain.mine(optional(blockCount, options["blocks"], "blocks") ?? 1);
      return "0x0";
    },
    evm_setAutomine: ([on]) => {
      chain.automine = on === true;
      return true;
    },
    evm_setIntervalMining: ([milliseconds]) => {
      const range = Array.isArray(milliseconds) ? (milliseconds as unknown[])[0] : milliseconds;
      const interval = number(range, "interval");
      if (interval > INTERVAL_MS) throw invalidParams(`invalid interval: at most ${INTERVAL_MS}`);
      chain.mineEvery(interval);
      return true;
    },
    evm_setBlockGasLimit: ([gas]) => {
      chain.gasLimit = quantity(gas, "gas limit");
      return true;
    },
  };
}

/** Changes of accounts. */
function accountMethods(chain: DevelopmentChain): Methods {
  const edit = async (account: AccountOverride): Promise<boolean> => {
    await chain.edit((vm) => applyOverrides(vm, [account]));
    return true;
  };
  return {
    setBalance: ([account, balance]) => {
      return edit({ address: address(account, "address"), balance: quantity(balance, "balance") });
    },
    setNonce: ([account, nonce]) => {
      return edit({ address: address(account, "address"), nonce: quantity(nonce, "nonce") });
    },
    setCode: ([account, code]) =>
      edit({ address: address(account, "address"), code: bytes(code, "code") }),
    setStorageAt: ([account, slot, value]) => {
      const key = setLengthLeft(Buffer.from(word(quantity(slot, "slot")), "hex"), 32);
      const stateDiff = [{ key, value: bytes(value, "value", 32) }];
      return edit({ address: address(account, "address"), stateDiff });
    },
  };
}

function controlMethods(node: RpcNode, chain: DevelopmentChain, wallet: Wallet): Methods {
  const { client, version } = node;
  const impersonate = (change: (account: string) => void): Method => {
    return ([account]) => {
      change(address(account, "address").toString());
      return true;
    };
  };
  return {
    mine: async ([count, interval]) => {
      const blocks = optional(blockCount, count, "blocks") ?? 1;
      await chain.mine(blocks, optional(number, interval, "interval") ?? 1);
      return true;
    },
    getAutomine: () => chain.automine,
    reset: async ([options]) => {
      if (optional(fields, options, "options")?.["forking"] !== undefined) {
        throw refused(
          "this node cannot fork another chain: deploy the contracts, or use hardhat_setCode",
        );
      }
      await chain.reset();
      return true;
    },
    dropTransaction: ([key]) => client.pool.drop(hash(key, "transaction hash")),
    impersonateAccount: impersonate((account) => wallet.impersonated.add(account)),
    stopImpersonatingAccount: impersonate((account) => wallet.impersonated.delete(account)),
    autoImpersonateAccount: ([on]) => {
      wallet.impersonatesAll = on === true;
      return true;
    },
    setCoinbase: ([account]) => {
      chain.coinbase = address(account, "address");
      return true;
    },
    setNextBlockBaseFeePerGas: ([fee]) => {
      chain.next.baseFeePerGas = quantity(fee, "base fee");
      return true;
    },
    setPrevRandao: ([random]) => {
      chain.next.random = setLengthLeft(
        Buffer.from(word(quantity(random, "prevRandao")), "hex"),
        32,
      );
      return true;
    },
    setLoggingEnabled: () => true,
    metadata: () => ({
      clientVersion: version,
      chainId: client.rules.chainId().toString(),
      instanceId: client.chain.genesis.hash,
      latestBlockNumber: numberOf(client.chain.head),
      latestBlockHash: client.chain.head.hash,
    }),
  };
}

/** Accounts for which the node signs, or that it impersonates. */
function walletMethods({ client, send }: RpcNode, wallet: Wallet): Methods {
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
    // Two at once would get the same nonce.
    eth_sendTransaction: ([given]) => sending.run(async () => send(await signed(given))),
    eth_signTransaction: async ([given]) => {
      const tx = await signed(given);
      return { raw: bytesToHex(tx.serialize()), tx: { hash: hashOf(tx) } };
    },
    eth_sign: ([account, message]) => signMessage(account, message),
    personal_sign: ([message, account]) => signMessage(account, message),
    eth_signTypedData_v4: ([account, data]) => signTypedData(data, keyOf(account)),
  };
}

function blockCount(value: unknown, name: string): number {
  const count = number(value, name);
  if (count > BLOCKS) throw invalidParams(`invalid ${name}: at most ${BLOCKS}`);
  return count;
}

function number(value: unknown, name: string): number {
  // Some clients send decimal text.
  const isDecimal = typeof value === "string" && /^\d+$/.test(value);
  return isDecimal ? Number(value) : Number(quantity(value, name));
}

function word(value: bigint): string {
  return value.toString(16).padStart(64, "0");
}
