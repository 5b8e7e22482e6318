/**
 * Generates random JSON-RPC calls for a development chain. Each test case starts from a snapshot with four small
 * contracts. The placeholders `tx:N` and `filter:N` refer to the results of earlier calls.
 *
 * Only reads are sent concurrently, because JSON-RPC does not keep concurrent calls in order. Error messages are not
 * compared.
 */

import { until } from "@quorate/testkit/wait";
import { numberToHex as hex } from "viem";

import type { Dice } from "./dice.ts";
import { pipeline, type Protocol } from "./driver.ts";

type Request = readonly [method: string, ...params: unknown[]];

const SENDERS = ["0xf39fd6e51aad88f6f4ce6ab8827279cfffb92266", "0x70997970c51812dc3a010c7d01b50e0d17dc79c8"];
/**
 * Bytecode of the test contracts, which live at the addresses from 0x1000 on. Each takes a storage slot and a value as
 * input.
 */
const CONTRACTS = [
  // Stores the value, logs both as topics, and returns the previous value.
  "0x5f35545f526020355f35556020355f3560205fa260205ff3",
  // Reverts, and returns the slot as the revert data.
  "0x5f355f5260205ffd",
  // These two contracts invoke the first one, by CALL and by DELEGATECALL.
  "0x365f5f3760205f365f346110005af160205ff3",
  "0x365f5f3760205f365f6110005af460205ff3",
];
/** Init code that deploys a contract of one byte. */
const INIT_CODE = "0x60015ff3";
const READS = /^eth_(call|get(?!Filter))/;
const TIMES = /timestamp$/i;

export const ethereum: Protocol<Request> = {
  generate: (dice) => dice.list(8, 20, () => request(dice)),

  async play(url, requests) {
    const snapshot = await send(url, ["evm_snapshot"]);
    for (const [i, code] of CONTRACTS.entries()) await send(url, ["hardhat_setCode", address(i), code]);
    await send(url, ["evm_mine"]);
    const results = { tx: [] as unknown[], filter: [] as unknown[] };
    const answers = await pipeline(
      requests,
      ([a], [b]) => READS.test(a) && READS.test(b),
      async ([method, ...params]) => {
        const [, kind, n] = /^"(tx|filter):(\d)"$/.exec(JSON.stringify(params[0] ?? "")) ?? [];
        if (kind === "tx" || kind === "filter") {
          params[0] = results[kind][Number(n) % results[kind].length];
          if (params[0] === undefined) return "not sent";
        }
        const result = await send(url, [method, ...params]);
        if (result === "error") return result;
        if (method === "eth_newFilter") {
          results.filter.push(result);
          return { firstPoll: await send(url, ["eth_getFilterChanges", result]) };
        }
        if (method === "eth_sendTransaction") {
          results.tx.push(result);
          // Wait for the receipt, because anvil responds before it has mined the transaction.
          await until("a receipt", async () => (await send(url, ["eth_getTransactionReceipt", result])) !== null);
        }
        return result;
      },
    );
    for (const filter of results.filter) await send(url, ["eth_uninstallFilter", filter]);
    await send(url, ["evm_revert", snapshot]);
    return answers;
  },
};

function request(dice: Dice): Request {
  const word = (): string => hex(dice.below(3), { size: 32 });
  const block = (): string => dice.pick("latest", "latest", hex(1 + dice.below(4)));
  const to = address(dice.pick(0, 0, 1, 2, 3, 4));
  const from = dice.pick(...SENDERS);
  const target = dice.below(8) === 0 ? { data: INIT_CODE } : { to, data: word() + word().slice(2) };
  const message = { from, ...target, ...dice.some(3, { value: "0x7" }) };
  const price = hex(10 ** 10);
  const fees = dice.pick({ gasPrice: price }, { maxFeePerGas: price, maxPriorityFeePerGas: price });
  const transaction: Request = ["eth_sendTransaction", { ...message, ...fees, gas: hex(dice.pick(60_000, 200_000)) }];
  const topics = dice.list(1, 2, () => dice.pick(null, word(), [word(), word()]));
  const filter = { fromBlock: "0x1", ...dice.some(3, { toBlock: block(), address: to, topics }) };
  const tx = `tx:${dice.below(4)}`;
  return dice.pick<Request[]>(
    transaction,
    transaction,
    transaction,
    ["eth_call", message, block()],
    [dice.pick("eth_getBalance", "eth_getTransactionCount", "eth_getCode"), dice.pick(from, to), block()],
    dice.pick<Request[]>(["eth_getStorageAt", to, word(), block()], ["eth_getProof", to, [word()], "latest"]),
    [dice.pick("eth_getTransactionReceipt", "eth_getTransactionByHash"), tx],
    dice.pick<Request[]>(
      ["eth_getBlockByNumber", block(), dice.pick(true, false)],
      ["eth_getBlockTransactionCountByNumber", block()],
      ["eth_getTransactionByBlockNumberAndIndex", block(), hex(dice.below(2))],
    ),
    [dice.pick("eth_getLogs", "eth_newFilter"), filter],
    ["eth_getFilterChanges", `filter:${dice.below(2)}`],
    dice.pick<Request[]>(
      ["evm_mine"],
      ["eth_blockNumber"],
      ["eth_estimateGas", message],
      ["debug_traceTransaction", tx, { tracer: "callTracer" }],
    ),
  );
}

function address(index: number): string {
  return hex(0x1000 + index, { size: 20 });
}

async function send(url: string, [method, ...params]: Request): Promise<unknown> {
  const body = JSON.stringify({ jsonrpc: "2.0", id: 1, method, params });
  const response = await fetch(url, { method: "POST", headers: { "Content-Type": "application/json" }, body });
  const answer = JSON.parse(await response.text(), (name, value) => (TIMES.test(name) ? "time" : value));
  return "error" in answer ? "error" : answer.result;
}
