/**
 * The development nodes of Foundry (anvil) and Hardhat: chain 31337, the usual accounts, a block for each transaction.
 */

import fs from "node:fs";
import path from "node:path";

import { Servers } from "../servers.ts";
import { peerFile } from "./installed.ts";

const PORT = "8545";

/**
 * Returns the path of a Foundry binary. We bypass the wrapper script in `.bin`, because it exits with 0 after a failure
 * and leaves the binary running when it is killed.
 */
export function foundryProgram(peer: string, name: "anvil" | "cast" | "forge"): string {
  const platform = `${process.platform}-${process.arch.replace("x64", "amd64")}`;
  return peerFile(peer, `node_modules/@foundry-rs/${name}-${platform}/bin/${name}`);
}

export class EthereumPeer extends Servers<"node"> {
  /** The node's URL for JSON-RPC over HTTP. */
  readonly url: string = `http://${this.host}:${PORT}`;

  /** Starts anvil, and resolves when it serves. */
  static anvil(flags: readonly string[] = []): Promise<EthereumPeer> {
    const program = foundryProgram("anvil", "anvil");
    const peer = new EthereumPeer();
    return peer.start([program, "--host", peer.host, ...flags]);
  }

  /**
   * Starts Hardhat's node, and resolves when it serves.
   *
   * @param network - The `networks.hardhat` section of its configuration.
   */
  static hardhat(network: Readonly<Record<string, unknown>> = {}): Promise<EthereumPeer> {
    const packages = peerFile("hardhat", "node_modules");
    const peer = new EthereumPeer();
    const configuration = `module.exports = ${JSON.stringify({ networks: { hardhat: network } })};`;
    fs.writeFileSync(path.join(peer.directory, "hardhat.config.js"), configuration);
    fs.symlinkSync(packages, path.join(peer.directory, "node_modules"));
    return peer.start([process.execPath, "node_modules/.bin/hardhat", "node", "--hostname", peer.host]);
  }

  /** Starts the node of Hardhat 3, and resolves when it serves. */
  static hardhat3(): Promise<EthereumPeer> {
    const peer = new EthereumPeer();
    fs.writeFileSync(path.join(peer.directory, "package.json"), '{ "type": "module" }');
    fs.writeFileSync(path.join(peer.directory, "hardhat.config.js"), "export default {};");
    fs.symlinkSync(peerFile("solidity", "node_modules"), path.join(peer.directory, "node_modules"));
    return peer.start([process.execPath, "node_modules/.bin/hardhat", "node", "--hostname", peer.host]);
  }

  private async start(command: readonly string[]): Promise<this> {
    const variables = { HARDHAT_DISABLE_TELEMETRY_PROMPT: "true" };
    this.add("node", this.spawn("node", [...command, "--port", PORT], variables));
    const body = JSON.stringify({ jsonrpc: "2.0", id: 1, method: "eth_chainId", params: [] });
    const request = { method: "POST", headers: { "Content-Type": "application/json" }, body };
    await this.started("node", async () => (await fetch(this.url, request)).ok);
    return this;
  }
}
