/**
 * Measures how long a transfer waits behind another sender's slow transaction, on a `bft` consortium of four
 * validators. The slow transaction calls a contract behind two proxies, which reads a token's balance or checks a
 * passkey's signature many times. The transfer follows a second later, through another validator.
 *
 *     npm run bench -w bench -- ethereum-slow [--beside DIR] [--quick]
 *
 * `QUORATE_BENCH_ROUNDS` is the number of rounds (3). `--quick` runs one round with a hundredth of the work.
 */

import { createHash, generateKeyPairSync, sign } from "node:crypto";
import { setTimeout as pause } from "node:timers/promises";

import { until } from "@quorate/testkit/wait";
import { getCreateAddress, Interface, type TransactionRequest, Wallet } from "ethers";

import { OTHER_CHECKOUT } from "../beside.ts";
import { cpuSeconds } from "../clusters.ts";
import { percentile, report } from "../report.ts";
import { Consortium } from "./ethereum-consortium.ts";
import type { EthereumNode } from "./ethereum-nodes.ts";
import { signTransfers, tokenDeployment } from "./ethereum-transactions.ts";

const IS_QUICK = process.argv.includes("--quick");
const ROUNDS = IS_QUICK ? 1 : Number(process.env["QUORATE_BENCH_ROUNDS"] ?? 3);
/** The creation code of `Heavy.sol`. */
const HEAVY =
  "0x6080604052348015600e575f5ffd5b5061025c8061001c5f395ff3fe608060405234801561000f575f5ffd5b5060043610610034575f3560e01c8063014c2add14610038578063ac318c5d1461004d575b5f5ffd5b61004b61004636600461016a565b610060565b005b61004b61005b36600461019f565b6100ec565b5f5f5b828110156100e5576040516370a0823160e01b81523360048201526001600160a01b038516906370a0823190602401602060405180830381865afa1580156100ad573d5f5f3e3d5ffd5b505050506040513d601f19601f820116820180604052508101906100d19190610211565b6100db9083610228565b9150600101610063565b505f555050565b5f5b818110156100e5575f6101006001600160a01b0316858560405161011392919061024d565b5f60405180830381855afa9150503d805f811461014b576040519150601f19603f3d011682016040523d82523d5f602084013e610150565b606091505b509150508051602014610161575f5ffd5b506001016100ee565b5f5f6040838503121561017b575f5ffd5b82356001600160a01b0381168114610191575f5ffd5b946020939093013593505050565b5f5f5f604084860312156101b1575f5ffd5b833567ffffffffffffffff8111156101c7575f5ffd5b8401601f810186136101d7575f5ffd5b803567ffffffffffffffff8111156101ed575f5ffd5b8660208284010111156101fe575f5ffd5b6020918201979096509401359392505050565b5f60208284031215610221575f5ffd5b5051919050565b8082018082111561024757634e487b7160e01b5f52601160045260245ffd5b92915050565b818382375f910190815291905056";
const heavy = new Interface(["function read(address, uint256)", "function verify(bytes, uint256)"]);
/** The second funded account. The transfers come from the first. */
const sender = new Wallet("0x59c6995e998f97a5a0044966f0945389dc9e86dae88c7a8412f4603b6b78690d");
const contractAt = (nonce: number): string => getCreateAddress({ from: sender.address, nonce });
/** Returns the creation code of a minimal proxy (ERC-1167). */
const proxyOf = (target: string): string =>
  `0x3d602d80600a3d3981f3363d3d373d3d3d363d73${target.slice(2)}5af43d82803e903d91602b57fd5bf3`;

/** Returns a valid input for P256VERIFY: a hash, its signature, and the public key's coordinates. */
function passkeyInput(): Buffer {
  const { privateKey: key, publicKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  const signature = sign("sha256", Buffer.alloc(0), { key, dsaEncoding: "ieee-p1363" });
  const point = publicKey.export({ type: "spki", format: "der" }).subarray(-64);
  return Buffer.concat([createHash("sha256").digest(), signature, point]);
}

const WORK = [
  { name: "reads", method: "read", argument: contractAt(0), times: 3000 },
  { name: "reads", method: "read", argument: contractAt(0), times: 10_000 },
  { name: "signatures", method: "verify", argument: passkeyInput(), times: 1900 },
].map(({ name, method, argument, times }) => {
  const count = IS_QUICK ? times / 100 : times;
  return { name: `${count} ${name}`, data: heavy.encodeFunctionData(method, [argument, count]) };
});

async function send(node: EthereumNode, fields: TransactionRequest): Promise<unknown> {
  const nonce = Number(await node.call("eth_getTransactionCount", sender.address, "pending"));
  const raw = await sender.signTransaction({ chainId: 31_337, gasPrice: 10n ** 11n, nonce, ...fields });
  return node.call("eth_sendRawTransaction", raw);
}

/** Waits until a transaction is mined, has failed or is dropped, and says which. */
function fateOf(node: EthereumNode, hash: unknown): Promise<string> {
  const look = async () => {
    await pause(50);
    // The cast is safe because JSON-RPC defines this field of a receipt.
    const receipt = (await node.call("eth_getTransactionReceipt", hash)) as { status: string } | null;
    if (receipt !== null) return receipt.status === "0x1" ? "mined" : "failed";
    return (await node.call("txpool_dropReason", hash)) === null ? undefined : "dropped";
  };
  return until("the transaction has ended", look, 600_000);
}

async function measure(checkout?: string) {
  const chain = new Consortium(checkout);
  const samples = [];
  try {
    await chain.start(4);
    const [near, far, pids] = [chain.node(0), chain.node(1), chain.programs.map(({ pid }) => pid)];
    for (const data of [tokenDeployment().data!, HEAVY, proxyOf(contractAt(1)), proxyOf(contractAt(2))]) {
      await fateOf(near, await send(near, { data, gasLimit: 2_000_000 }));
    }
    for (const [i, { raw }] of (await signTransfers(ROUNDS * WORK.length, 0)).entries()) {
      const { name, data } = WORK[i % WORK.length]!;
      const before = cpuSeconds(pids);
      // Each transaction has a different gas limit, because the validators would recognise one that they have dropped.
      const slow = await send(near, { to: contractAt(3), data, gasLimit: 16_700_000 + i });
      await pause(1000);
      const sentMs = performance.now();
      await fateOf(far, await far.call("eth_sendRawTransaction", raw));
      const waitS = (performance.now() - sentMs) / 1000;
      const [fate] = await Promise.all(pids.map((_, index) => fateOf(chain.node(index), slow)));
      samples.push({ name, waitS, fate, cpuS: cpuSeconds(pids) - before });
    }
    return samples;
  } finally {
    await chain.stop();
  }
}

const median = (values: readonly number[]): number => percentile(Float64Array.from(values), 0.5);
const runs = { quorate: await measure(), ...(OTHER_CHECKOUT && { beside: await measure(OTHER_CHECKOUT) }) };
const rows = WORK.flatMap(({ name }) => {
  let ownS: number | undefined;
  return Object.entries(runs).map(([server, all]) => {
    const samples = all.filter((each) => each.name === name);
    const waits = samples.map(({ waitS }) => waitS);
    ownS ??= median(waits);
    return {
      behind: name,
      server,
      "which is": [...new Set(samples.map(({ fate }) => fate))].join(" or "),
      "median wait s": median(waits).toFixed(1),
      range: `${Math.min(...waits).toFixed(1)} to ${Math.max(...waits).toFixed(1)}`,
      "quorate to it": (ownS / median(waits)).toFixed(2),
      "CPU s of all": median(samples.map(({ cpuS }) => cpuS)).toFixed(1),
    };
  });
});
report("a transfer behind a slow transaction, 4 validators, bft", rows);
