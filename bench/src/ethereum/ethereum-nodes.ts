/** Nodes for development, each a process with a block every second. */

import { type ChildProcess, spawn } from "node:child_process";
import { existsSync } from "node:fs";
import path from "node:path";
import { fileURLToPath } from "node:url";

import { freeBlock, startQuorate } from "../clusters.ts";

const PROJECT = fileURLToPath(new URL("../../../tests/hardhat", import.meta.url));
const MNEMONIC = "test test test test test test test test test test test junk";

export class EthereumNode {
  readonly name: string;
  readonly pid: number;
  readonly stop: () => Promise<void>;
  private readonly url: string;

  constructor(name: string, port: number, pid: number, stop: () => Promise<void>) {
    this.name = name;
    this.url = `http://127.0.0.1:${port}`;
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

/** This project's node, and those of others that are installed. */
export async function startNodes(): Promise<readonly EthereumNode[]> {
  const nodes = [await ours()];
  const others = { hardhat: "hardhat/internal/cli/bootstrap.js", ganache: "ganache/dist/node/cli.js" };
  for (const [name, program] of Object.entries(others)) {
    const file = path.join(PROJECT, "node_modules", program);
    if (existsSync(file)) nodes.push(await theirs(name, file));
  }
  return nodes;
}

async function ours(): Promise<EthereumNode> {
  const cluster = await startQuorate(undefined, ["--services", "ethereum", "--chain", "dev"]);
  await cluster.ready;
  const port = cluster.ports[0]! + 5;
  const node = new EthereumNode("quorate", port, cluster.pids()[0]!, cluster.stop);
  await node.call("evm_setAutomine", false);
  await node.call("evm_setIntervalMining", 1000);
  return node;
}

async function theirs(name: string, file: string): Promise<EthereumNode> {
  const port = await freeBlock();
  const flags =
    name === "hardhat"
      ? ["node", "--port", String(port)]
      : ["--port", String(port), "--mnemonic", MNEMONIC, "--chain.chainId", "31337", "--miner.blockTime", "1"];
  const child = spawn(process.execPath, [file, ...flags], { cwd: PROJECT, stdio: "ignore" });
  const node = new EthereumNode(name, port, child.pid!, () => ended(child));
  while ((await node.call("eth_chainId").catch(() => undefined)) === undefined) {
    if (child.exitCode !== null) throw new Error(`${name} has ended with ${child.exitCode}`);
    await new Promise((resolve) => setTimeout(resolve, 200));
  }
  return node;
}

async function ended(child: ChildProcess): Promise<void> {
  const gone = new Promise((resolve) => child.once("exit", resolve));
  child.kill("SIGKILL");
  await gone;
}
