/** Typical application sessions on a chain with validators, using unmodified viem and ethers. */

import assert from "node:assert/strict";

import { ContractFactory, type EventLog, HDNodeWallet, JsonRpcProvider, Wallet } from "ethers";
import { createWalletClient, defineChain, fallback, type Hex, http, publicActions } from "viem";
import { privateKeyToAccount } from "viem/accounts";

import type { Compiled } from "./hardhat-project.ts";

export interface Application {
  /** URLs of the nodes that the client uses, with the preferred node first. */
  readonly urls: readonly string[];
  readonly key: Hex;
  /** Number of blocks after which a transaction is no longer expected to be replaced. */
  readonly confirmations: number;
}

/** The account that receives all test payments. */
export const RECIPIENT = "0x00000000000000000000000000000000000000AA";
const PAYMENT = { to: RECIPIENT, value: 1n } as const;
const TIMEOUT_MS = 200_000;
const chain = defineChain({
  id: 31_337,
  name: "validators",
  nativeCurrency: { name: "Ether", symbol: "ETH", decimals: 18 },
  rpcUrls: { default: { http: [] } },
  blockTime: 1000,
});

/** The seed phrase of the accounts that a chain with default settings funds. */
const PHRASE = "test test test test test test test test test test test junk";

export function keyOf(account: number): Hex {
  return HDNodeWallet.fromPhrase(PHRASE, "", `m/44'/60'/0'/0/${account}`).privateKey as Hex;
}

function connect({ urls, key }: Pick<Application, "urls" | "key">) {
  const transport = fallback(urls.map((url) => http(url)));
  const account = privateKeyToAccount(key);
  return createWalletClient({ account, chain, transport }).extend(publicActions);
}

/**
 * Waits until a transaction has succeeded. It checks the hash, because viem would also accept a replacement with the
 * same nonce.
 */
async function included(client: ReturnType<typeof connect>, hash: Hex, confirmations: number) {
  const options = { hash, confirmations, timeout: TIMEOUT_MS };
  const receipt = await client.waitForTransactionReceipt(options);
  assert.deepEqual([receipt.status, receipt.transactionHash], ["success", hash]);
  return receipt;
}

/** Sends a transaction, by default a payment, and does not wait for its block. */
export function send(
  sender: Pick<Application, "urls" | "key">,
  transaction: { readonly to: Hex | null; readonly data?: Hex; readonly gas?: bigint } = PAYMENT,
): Promise<Hex> {
  return connect(sender).sendTransaction(transaction);
}

/** A single payment by viem. */
export async function pay(application: Application): Promise<void> {
  const client = connect(application);
  await included(client, await client.sendTransaction(PAYMENT), application.confirmations);
}

/** Deploys a token, uses it, and sends each type of transaction. */
export async function viemSession(application: Application, token: Compiled): Promise<void> {
  const client = connect(application);
  const { account } = client;
  const wait = (hash: Hex) => included(client, hash, application.confirmations);
  const { contractAddress } = await wait(await client.deployContract({ ...token, args: [9n] }));
  const contract = { address: contractAddress!, abi: token.abi } as const;
  const transfer = { ...contract, functionName: "transfer", args: [RECIPIENT, 7n] } as const;
  const gas = await client.estimateContractGas({ ...transfer, account });
  const gasPrice = await client.getGasPrice();
  const accessList = [{ address: RECIPIENT, storageKeys: [] }] as const;
  const nonce = await client.getTransactionCount(account);
  const hashes = [
    await client.writeContract({ ...transfer, gas }),
    await client.sendTransaction({ ...PAYMENT, type: "legacy", gasPrice }),
    await client.sendTransaction({ ...PAYMENT, type: "eip2930", gasPrice, accessList }),
  ];
  const receipts = await Promise.all(hashes.map(wait));
  const types = receipts.map(({ type }) => type);
  assert.deepEqual(types, ["eip1559", "legacy", "eip2930"]);
  assert.equal(await client.getTransactionCount(account), nonce + hashes.length);
  const read = { ...contract, functionName: "balanceOf", args: [RECIPIENT] } as const;
  assert.equal(await client.readContract(read), 7n);
  const [{ blockNumber: fromBlock }] = receipts as [(typeof receipts)[0]];
  const events = await client.getContractEvents({ ...contract, eventName: "Transfer", fromBlock });
  const { args } = events[0] as unknown as { readonly args: unknown };
  assert.deepEqual(args, { from: account.address, to: RECIPIENT, value: 7n });
  const tooMuch = client.simulateContract({ ...transfer, args: [RECIPIENT, 3n], account });
  await assert.rejects(tooMuch, /balance too low/);
}

/** Runs the session of {@link viemSession} with ethers, which uses a single node. */
export async function ethersSession(application: Application, token: Compiled): Promise<void> {
  const { urls, key, confirmations } = application;
  // Turn off ethers' cache. It would otherwise reuse the response to an identical request for 250 ms, and so return an
  // old nonce.
  const options = { pollingInterval: 200, cacheTimeout: -1 };
  const provider = new JsonRpcProvider(urls[0], undefined, options);
  try {
    const wallet = new Wallet(key, provider);
    const factory = new ContractFactory(JSON.stringify(token.abi), token.bytecode, wallet);
    const contract = await factory.deploy(9n);
    await contract.deploymentTransaction()!.wait(confirmations, TIMEOUT_MS);
    const transfer = contract.getFunction("transfer");
    const gasLimit = await transfer.estimateGas(RECIPIENT, 7n);
    const { gasPrice } = await provider.getFeeData();
    const accessList = [{ address: RECIPIENT, storageKeys: [] }];
    const nonce = await wallet.getNonce();
    const responses = [
      await transfer.send(RECIPIENT, 7n, { gasLimit }),
      await wallet.sendTransaction({ ...PAYMENT, type: 0, gasPrice }),
      await wallet.sendTransaction({ ...PAYMENT, type: 1, gasPrice, accessList }),
    ];
    const receipts = await Promise.all(responses.map((response) => response.wait(confirmations, TIMEOUT_MS)));
    const results = receipts.map((receipt) => [receipt?.status, receipt?.type]);
    assert.deepEqual(results, [
      [1, 2],
      [1, 0],
      [1, 1],
    ]);
    assert.equal(await wallet.getNonce(), nonce + responses.length);
    assert.equal(await contract.getFunction("balanceOf")(RECIPIENT), 7n);
    const [event] = await contract.queryFilter("Transfer", receipts[0]!.blockNumber);
    assert.equal((event as EventLog).args["value"], 7n);
    await assert.rejects(transfer.staticCall(RECIPIENT, 3n), { reason: "balance too low" });
  } finally {
    provider.destroy();
  }
}
