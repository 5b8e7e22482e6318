/**
 * Measures how many transfers of ether, and of a token, a node executes per second of its CPU time. The node runs a
 * development chain with one block per second. If Hardhat's node (written in Rust) is installed, it is measured too.
 * The transactions are signed in advance. The nodes take turns, and each one's better round counts.
 *
 *     npm run peers -- hardhat
 *     npm run bench -w bench -- ethereum
 *
 * `QUORATE_BENCH_TRANSACTIONS` is the number of transactions per round (1,000). A node refuses more than 1,024 from one
 * account.
 */

import { cpuSeconds } from "../clusters.ts";
import { report, type Row } from "../report.ts";
import { type EthereumNode, startNodes } from "./ethereum-nodes.ts";
import { CHAIN_ID, signTransfers, type Signed, tokenCall, tokenDeployment } from "./ethereum-transactions.ts";

const COUNT = Number(process.env["QUORATE_BENCH_TRANSACTIONS"] ?? 1000);
const ROUNDS = 2;
/** Requests in one batch. */
const BATCH = 100;
const POLL_MS = 100;

/**
 * Sends transactions, and waits until all are in blocks. Resolves to the number of transactions per second of the
 * node's CPU time.
 */
async function measure(node: EthereumNode, transactions: readonly Signed[]): Promise<number> {
  const before = cpuSeconds([node.pid]);
  for (let at = 0; at < transactions.length; at += BATCH) {
    const raw = transactions.slice(at, at + BATCH).map((each) => each.raw);
    await node.callAll(
      "eth_sendRawTransaction",
      raw.map((each) => [each]),
    );
  }
  for (const { from, nonce } of lastOfEach(transactions)) {
    while (Number(await node.call("eth_getTransactionCount", from, "latest")) <= nonce) {
      await new Promise((resolve) => setTimeout(resolve, POLL_MS));
    }
  }
  return transactions.length / (cpuSeconds([node.pid]) - before);
}

function lastOfEach(transactions: readonly Signed[]): readonly Signed[] {
  return [...new Map(transactions.map((each) => [each.from, each])).values()];
}

const nodes = await startNodes(1000);
const best = new Map<string, number>();
try {
  for (const node of nodes) {
    const chainId = Number(await node.call("eth_chainId"));
    if (chainId !== CHAIN_ID) throw new Error(`${node.name} has the chain id ${chainId}`);
  }
  const [deployment] = await signTransfers(1, 0, tokenDeployment());
  const nonces = { next: 1 };
  // The first round warms up.
  for (let round = 0; round <= ROUNDS; round++) {
    for (const [what, fields] of [
      ["ether", {}],
      ["token", tokenCall(deployment!)],
    ] as const) {
      const transactions = await signTransfers(COUNT, nonces.next, fields);
      nonces.next += COUNT;
      for (const node of nodes) {
        if (round === 0 && what === "ether") await measure(node, [deployment!]);
        const key = `${what} ${node.name}`;
        const rate = await measure(node, transactions);
        if (round > 0) best.set(key, Math.max(best.get(key) ?? 0, rate));
      }
    }
  }
} finally {
  await Promise.all(nodes.map((node) => node.stop()));
}
const rows = Array.from(best, ([key, rate]): Row => {
  const [what = "", server = ""] = key.split(" ");
  const own = best.get(`${what} quorate`)!;
  return { what, server, "per CPU s": Math.round(rate), "quorate to it": (own / rate).toFixed(2) };
});
report("transactions per second of processor time, a block each second", rows);
