/**
 * Runs a proof-of-stake chain with four validators and one block per second. It sends 150 transfers per second, to each
 * validator in turn. We measure how long a transfer takes to become final, the processes' memory, and the restart of a
 * killed validator.
 *
 *     npm run bench -w bench -- ethereum-network
 *
 * `QUORATE_BENCH_SECONDS` is the length of the load (600).
 */

import { readFileSync } from "node:fs";

import { chainBy } from "@quorate/testkit/chain";

import { cpuSeconds, launchNodes, HOST } from "../clusters.ts";
import { percentile, report, type Row } from "../report.ts";
import { EthereumNode } from "./ethereum-nodes.ts";
import { type Signed, signTransfers } from "./ethereum-transactions.ts";

const SECONDS = Number(process.env["QUORATE_BENCH_SECONDS"] ?? 600);
const RATE = 150;
const VALIDATORS = ["n1", "n2", "n3", "n4"] as const;
/** Batches of transfers in a second. */
const BATCHES = 10;
const POLL_MS = 50;

function pause(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}

/** Measures the processes' anonymous memory, which excludes the memory-mapped database files. */
function ownMegabytes(pids: readonly number[]): number {
  const sizes = pids.map((pid) => {
    const [, kilobytes] = /RssAnon:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))!;
    return Number(kilobytes) / 1024;
  });
  return Math.round(sizes.reduce((sum, size) => sum + size, 0) / sizes.length);
}

async function serves(node: EthereumNode, least: number): Promise<void> {
  const height = async (): Promise<number> => Number(await node.call("eth_blockNumber"));
  while ((await height().catch(() => -1)) < least) await pause(POLL_MS / 5);
}

/** Sends `RATE` transfers per second, and returns the milliseconds that each transfer took to become final. */
async function load(nodes: readonly EthereumNode[], onSecond: (second: number) => void) {
  const perBatch = RATE / BATCHES;
  const times = new Float64Array(RATE * SECONDS);
  const [observer] = nodes;
  let sent = 0;
  let final = 0;
  const began = performance.now();
  const observe = async (from: string): Promise<void> => {
    while (final < times.length) {
      const next = Number(await observer!.call("eth_getTransactionCount", from, "finalized"));
      const now = performance.now();
      for (; final < next; final++) times[final] = now - times[final]!;
      await pause(POLL_MS);
    }
  };
  let observing: Promise<void> | undefined;
  let transfers: readonly Signed[] = await signTransfers(RATE, 0);
  for (let second = 0; second < SECONDS; second++) {
    onSecond(second);
    const next: Signed[] = [];
    for (let batch = 0; batch < BATCHES; batch++) {
      const due = began + second * 1000 + (batch * 1000) / BATCHES;
      await pause(Math.max(0, due - performance.now()));
      const own = transfers.slice(batch * perBatch, (batch + 1) * perBatch);
      times.fill(performance.now(), sent, (sent += perBatch));
      await nodes[batch % nodes.length]!.callAll(
        "eth_sendRawTransaction",
        own.map(({ raw }) => [raw]),
      );
      // Sign only a few transfers at a time, so that this process can keep observing the chain in between.
      next.push(...(await signTransfers(perBatch, (second + 1) * RATE + batch * perBatch)));
    }
    transfers = next;
    observing ??= observe(transfers[0]!.from);
  }
  await observing;
  return times;
}

/** The seconds with the slowest transfers, as `second: ms`. */
function slowestSeconds(times: Float64Array): string {
  const seconds = Array.from({ length: SECONDS }, (_, second) => {
    return { second, ms: Math.max(...times.subarray(second * RATE, (second + 1) * RATE)) };
  });
  const slowest = seconds.toSorted((a, b) => b.ms - a.ms).slice(0, 8);
  return slowest.map(({ second, ms }) => `${second}: ${Math.round(ms)}`).join(", ");
}

/**
 * Returns the number of extra consensus rounds since the nodes started. An extra round begins when no block is decided
 * before a timeout.
 */
async function furtherRounds(port: number): Promise<number> {
  const text = await (await fetch(`http://${HOST}:${port}/metrics`)).text();
  return Number(/_events_total\{group="ethereum",type="round"\} (\d+)/.exec(text)?.[1] ?? 0);
}

const cluster = launchNodes(chainBy("proof-of-stake", { names: VALIDATORS }));
try {
  const nodes = VALIDATORS.map((name) => {
    return new EthereumNode(name, `http://${HOST}:${cluster.base(name) + 7}`, cluster.process(name).pid, () =>
      Promise.resolve(),
    );
  });
  await Promise.all(nodes.map((node) => serves(node, 2)));
  const memory: number[] = [];
  const before = cpuSeconds(cluster.pids);
  const times = await load(nodes, (second) => {
    if (second % Math.ceil(SECONDS / 4) === 0) memory.push(ownMegabytes(cluster.pids));
  });
  memory.push(ownMegabytes(cluster.pids));
  const cores = (cpuSeconds(cluster.pids) - before) / SECONDS;
  const height = Number(await nodes[0]!.call("eth_blockNumber"));
  const rounds = await furtherRounds(cluster.base("n1"));
  await cluster.kill("n4");
  const killed = performance.now();
  cluster.launch("n4");
  await serves(nodes.at(-1)!, height);
  const rows: readonly Row[] = [
    { what: "transfers per s", value: RATE },
    { what: "seconds, blocks", value: `${SECONDS}, ${height}` },
    { what: "final after ms, median", value: Math.round(percentile(times, 0.5)) },
    { what: "final after ms, p99", value: Math.round(percentile(times, 0.99)) },
    { what: "slowest seconds", value: slowestSeconds(times) },
    { what: "further rounds", value: rounds },
    { what: "cores of all validators", value: cores.toFixed(2) },
    { what: "MiB of a validator, each quarter", value: memory.join(" ") },
    { what: "restart after kill -9 until it serves, ms", value: Math.round(performance.now() - killed) },
  ];
  report(`${VALIDATORS.length} validators, proof of stake, a block each second`, rows);
} finally {
  await cluster.stop();
}
