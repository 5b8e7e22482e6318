/**
 * The RPC methods with which tests control a development chain. Hardhat and Foundry offer the same methods, under the
 * prefixes `hardhat_` and `anvil_`.
 */

import { bytesToHex, hexToBytes } from "@ethereumjs/util";

import { numberOf } from "../chain/executed-block.ts";
import { type AccountOverride, applyOverrides } from "../execution/overrides.ts";
import { invalidParams, refused } from "../rpc/errors.ts";
import { hex, word } from "../rpc/format.ts";
import type { Method, Methods, RpcNode } from "../rpc/method.ts";
import { address, bytes, fields, flag, hash, optional, options, quantity, wholeNumber } from "../rpc/parameters.ts";
import { suggestedTip } from "../rpc/suggested-tip.ts";
import type { ConsoleLog } from "./console-log.ts";
import type { DevelopmentChain } from "./development-chain.ts";
import { miningMethods, timeMethods } from "./mining-methods.ts";
import { decodeState, encodeState } from "./saved-state.ts";
import { tokenOverride } from "./token-storage.ts";
import type { Wallet } from "./wallet.ts";
import { walletMethods } from "./wallet-methods.ts";

export function developmentMethods(node: RpcNode, chain: DevelopmentChain, wallet: Wallet, log: ConsoleLog): Methods {
  // These methods originated in Ganache, so they are also offered under its `evm_` prefix.
  const oldest: Methods = {
    ...timeMethods(chain),
    snapshot: async () => hex(await chain.snapshot()),
    revert: ([id]) => chain.revert(wholeNumber(id, "snapshot")),
    setBlockGasLimit: done(([gas]) => (chain.choices.gasLimit = quantity(gas, "gas limit"))),
  };
  const all = {
    ...oldest,
    ...accountMethods(node, chain),
    ...historyMethods(node, chain),
    ...controlMethods(node, chain, wallet, log),
    ...descriptionMethods(node, chain),
  };
  return {
    ...prefixed("evm", oldest),
    ...prefixed("anvil", all),
    ...prefixed("hardhat", all),
    ...miningMethods(chain),
    ...walletMethods(node, wallet),
  };
}

function prefixed(prefix: string, methods: Methods): Methods {
  return Object.fromEntries(Object.entries(methods).map(([name, method]) => [`${prefix}_${name}`, method]));
}

/** Wraps a handler so that the RPC method returns true once the work is done. */
function done(work: Method): Method {
  return async (params) => {
    await work(params);
    return true;
  };
}

/** The methods that change accounts directly, without a transaction. */
function accountMethods({ client }: RpcNode, chain: DevelopmentChain): Methods {
  const edit = (account: AccountOverride) => chain.edit((vm) => applyOverrides(vm, [account]));
  const set = (read: (values: readonly unknown[]) => Omit<AccountOverride, "address">): Method => {
    return done(([account, ...values]) => edit({ address: address(account, "address"), ...read(values) }));
  };
  return {
    setBalance: set(([balance]) => ({ balance: quantity(balance, "balance") })),
    setNonce: done(async ([account, value]) => {
      const [sender, nonce] = [address(account, "address"), quantity(value, "nonce")];
      await edit({ address: sender, nonce });
      client.pool.setNonce(sender, nonce);
    }),
    setCode: set(([code]) => ({ code: bytes(code, "code") })),
    setStorageAt: set(([slot, value]) => ({
      stateDiff: [{ key: wordOf(slot, "slot"), value: bytes(value, "value", 32) }],
    })),
    addBalance: done(([account, value]) => {
      const [owner, added] = [address(account, "address"), quantity(value, "balance")];
      return chain.edit(async (vm) => {
        const { balance = 0n } = (await vm.stateManager.getAccount(owner)) ?? {};
        await applyOverrides(vm, [{ address: owner, balance: quantity(hex(balance + added), "balance") }]);
      });
    }),
    dealERC20: done(async ([owner, token, amount]) => {
      const accounts = [address(owner, "address")];
      await edit(
        await tokenOverride(client, address(token, "token"), "balanceOf", accounts, quantity(amount, "amount")),
      );
    }),
    setERC20Allowance: done(async ([owner, spender, token, amount]) => {
      const accounts = [address(owner, "owner"), address(spender, "spender")];
      await edit(
        await tokenOverride(client, address(token, "token"), "allowance", accounts, quantity(amount, "amount")),
      );
    }),
  };
}

/** Methods that remove, save or replace blocks. */
function historyMethods({ client: { rules } }: RpcNode, chain: DevelopmentChain): Methods {
  return {
    reset: done(([given]) => {
      const { forking, ...others } = optional(fields, given, "options") ?? {};
      // viem always sends a `forking` object, so refuse only if it contains a value.
      if (Object.values(optional(fields, forking, "forking") ?? {}).some((each) => each !== null)) {
        throw refused("this node cannot fork another chain: deploy the contracts, or use hardhat_setCode");
      }
      options(others, "options", []);
      return chain.reset();
    }),
    rollback: done(([depth]) => chain.rollback(optional(wholeNumber, depth, "depth") ?? 1)),
    dumpState: async () => `0x${(await encodeState(await chain.save(), rules)).toString("hex")}`,
    loadState: done(async ([state]) => {
      if (typeof state !== "string") throw invalidParams("invalid state: it must be the result of anvil_dumpState");
      await chain.load(await decodeState(bytes(state, "state"), rules));
    }),
  };
}

function controlMethods({ client }: RpcNode, chain: DevelopmentChain, wallet: Wallet, log: ConsoleLog): Methods {
  const { impersonated } = wallet;
  return {
    dropTransaction: ([key]) => client.pool.drop(hash(key, "transaction hash")),
    dropAllTransactions: done(() => chain.dropWaiting()),
    removePoolTransactions: done(([sender]) => chain.dropWaiting(address(sender, "address"))),
    impersonateAccount: done(([account]) => impersonated.add(address(account, "address").toString())),
    stopImpersonatingAccount: done(([account]) => impersonated.delete(address(account, "address").toString())),
    autoImpersonateAccount: done(([on]) => (wallet.impersonatesAll = flag(on, "enabled"))),
    setCoinbase: done(([account]) => (chain.choices.coinbase = address(account, "address"))),
    setNextBlockBaseFeePerGas: done(([fee]) => (chain.choices.baseFeePerGas = quantity(fee, "base fee"))),
    setPrevRandao: done(([random]) => (chain.choices.random = wordOf(random, "prevRandao"))),
    setLoggingEnabled: done(([on]) => (log.isEnabled = flag(on, "enabled"))),
    removeBlockTimestampInterval: () => {
      const wasSet = chain.clock.interval !== undefined;
      chain.clock.interval = undefined;
      return wasSet;
    },
  };
}

function descriptionMethods({ client, version }: RpcNode, chain: DevelopmentChain): Methods {
  const chainId = Number(client.rules.chainId());
  return {
    getAutomine: () => chain.automine,
    getIntervalMining: () => (chain.interval === undefined ? null : chain.interval[0] / 1000),
    metadata: () => ({
      clientVersion: version,
      chainId,
      instanceId: bytesToHex(chain.instance),
      latestBlockNumber: numberOf(client.chain.head),
      latestBlockHash: client.chain.head.hash,
    }),
    nodeInfo: () => {
      const { head } = client.chain;
      const { baseFee } = client;
      const gasLimit = hex(client.gasLimit);
      const gasPrice = hex(baseFee + suggestedTip(client));
      return {
        currentBlockNumber: hex(numberOf(head)),
        currentBlockTimestamp: chain.timestamp,
        currentBlockHash: head.hash,
        hardFork: client.rules.hardfork().replace(/^./, (first) => first.toUpperCase()),
        transactionOrder: "fees",
        environment: { baseFee: hex(baseFee), chainId, gasLimit, gasPrice },
        forkConfig: { forkUrl: null, forkBlockNumber: null, forkRetryBackoff: null },
      };
    },
  };
}

/** Parses a numeric parameter into a 32-byte word. */
function wordOf(value: unknown, name: string): Uint8Array {
  return hexToBytes(word(quantity(value, name)));
}
