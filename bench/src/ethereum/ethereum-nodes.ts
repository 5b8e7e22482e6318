/** Nodes for development, each a process with a block every second. */

import { EthereumPeer } from "@quorate/testkit/peers/ethereum";
import { hasPeer } from "@quorate/testkit/peers/installed";

import { startQuorate, HOST } from "../clusters.ts";

export class EthereumNode {
  readonly name: string;
  readonly pid: number;
  readonly stop: () => Promise<void>;
  private readonly url: string;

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

  /** Several calls in one request. @throws Error if one of them fails */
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

/** This project's node, and Hardhat's if it is installed. */
export async function startNodes(): Promise<readonly EthereumNode[]> {
  const nodes = [await ours()];
  if (hasPeer("hardhat")) {
    const peer = await EthereumPeer.hardhat({ mining: { auto: false, interval: 1000 } });
    nodes.push(new EthereumNode("hardhat", peer.url, peer.pids[0]!, () => peer.stop()));
  }
  return nodes;
}

async function ours(): Promise<EthereumNode> {
  const cluster = startQuorate({ names: ["n1"], services: "ethereum", flags: ["--chain", "dev"] });
  await cluster.ready;
  const port = cluster.ports[0]! + 5;
  const node = new EthereumNode("quorate", `http://${HOST}:${port}`, cluster.pids()[0]!, cluster.stop);
  await node.call("evm_setAutomine", false);
  await node.call("evm_setIntervalMining", 1000);
  return node;
}
