/** Starts single Ethereum nodes for the benchmarks, each in its own process. */

import { chainBy } from "@quorate/testkit/chain";

import { OTHER_CHECKOUT } from "../beside.ts";
import { startQuorate, HOST } from "../clusters.ts";
import { OURS } from "../samples.ts";

export class EthereumNode {
  readonly name: string;
  readonly pid: number;
  readonly stop: () => Promise<void>;
  readonly url: string;

  constructor(name: string, url: string, pid: number, stop: () => Promise<void>) {
    this.name = name;
    this.url = url;
    this.pid = pid;
    this.stop = stop;
  }

  async call(method: string, ...params: readonly unknown[]): Promise<unknown> {
    const [result] = await this.callAll(method, [params]);
    return result;
  }

  /**
   * Sends several JSON-RPC calls in one batch request.
   *
   * @throws Error if one of them fails
   */
  async callAll(method: string, calls: readonly (readonly unknown[])[]): Promise<readonly unknown[]> {
    const body = calls.map((params, id) => ({ jsonrpc: "2.0", id, method, params }));
    const headers = { "Content-Type": "application/json" };
    const request = { method: "POST", headers, body: JSON.stringify(body) };
    const answers = (await (await fetch(this.url, request)).json()) as readonly {
      readonly result?: unknown;
      readonly error?: { readonly message: string };
    }[];
    return answers.map(({ result, error }) => {
      if (error !== undefined) throw new Error(`${this.name}: ${method}: ${error.message}`);
      return result;
    });
  }
}

/** Starts this project's node, and that of the `--beside` checkout if there is one. */
export async function startQuorateNodes(intervalMs?: number, chain: string = "dev"): Promise<readonly EthereumNode[]> {
  const nodes = [await ours(OURS, intervalMs, chain)];
  if (OTHER_CHECKOUT !== undefined) nodes.push(await ours("beside", intervalMs, chain, OTHER_CHECKOUT));
  return nodes;
}

async function ours(
  name: string,
  intervalMs: number | undefined,
  chain: string,
  checkout?: string,
): Promise<EthereumNode> {
  const options = { names: ["n1"], services: "ethereum" } as const;
  const cluster = startQuorate(
    chain === "dev" ? { ...options, flags: ["--chain", "dev"] } : chainBy(chain, options),
    checkout,
  );
  await cluster.ready;
  const port = cluster.ports[0]! + 5;
  const node = new EthereumNode(name, `http://${HOST}:${port}`, cluster.pids()[0]!, cluster.stop);
  if (intervalMs === undefined) return node;
  await node.call("evm_setAutomine", false);
  await node.call("evm_setIntervalMining", intervalMs);
  return node;
}
