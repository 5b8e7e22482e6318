/** Starts a `bft` consortium of four validators for the benchmarks, each in its own process. */

import fs from "node:fs";
import os from "node:os";
import path from "node:path";
import { fileURLToPath } from "node:url";

import { commandIn } from "@quorate/testkit/node-process";
import { Program } from "@quorate/testkit/programs";
import { until } from "@quorate/testkit/wait";
import { Wallet } from "ethers";

import { HOST, nextPortBase } from "../clusters.ts";
import { EthereumNode } from "./ethereum-nodes.ts";

interface Member {
  readonly name: string;
  /** The node's port base. */
  readonly base: number;
  readonly dataDir: string;
  readonly keyFile: string;
  /** The Ethereum address of the node's key. */
  readonly address: string;
  /** The `host:port` at which other nodes connect, and the node's whole entry in their `--peers`. */
  readonly peer: string;
  readonly entry: string;
}

export class Consortium {
  /** The processes that `stop` ends, beginning with the validators. */
  readonly programs: Program[] = [];
  private readonly command: string;
  private readonly directory = fs.mkdtempSync(path.join(os.tmpdir(), "quorate-consortium-"));
  private readonly portBase = nextPortBase();
  readonly members: readonly Member[] = [0, 1, 2, 3].map((index) => this.createKey(index));
  readonly follower: Member = this.createKey(4);
  /** The values of `--validators` and `--peers`. */
  readonly validators: string = this.members.map(({ address }) => address).join();
  readonly peers: string = this.members.map(({ entry }) => entry).join();

  constructor(checkout: string = fileURLToPath(new URL("../../../", import.meta.url))) {
    this.command = commandIn(checkout);
  }

  /**
   * Starts the first `count` validators, and perhaps the first one's follower. Resolves when the validators have a
   * block.
   */
  async start(count: number, hasFollower: boolean = false): Promise<void> {
    const { members, follower } = this;
    for (const member of members.slice(0, count)) {
      const init = await new Program(process.execPath, [this.command, "init", "--data-dir", member.dataDir]).complete();
      if (init.status !== 0) throw new Error(init.stderr);
      const peers = hasFollower && member === members[0] ? `${this.peers},${follower.entry}` : this.peers;
      this.serve(member, "--validator-key-file", member.keyFile, "--peers", peers);
    }
    if (hasFollower) {
      this.serve(follower, "--follower-key-file", follower.keyFile, "--peers", members[0]!.entry, "--accept-followers");
    }
    for (let i = 0; i < count; i++) {
      await until("the chain runs", async () => Number(await this.node(i).call("eth_blockNumber")) > 0, 60_000);
    }
  }

  /** Returns a client of a running validator. */
  node(index: number): EthereumNode {
    const { name, base } = this.members[index]!;
    return new EthereumNode(name, `http://${HOST}:${base + 7}`, this.programs[index]!.pid, () => this.stop());
  }

  async stop(): Promise<void> {
    await Promise.all(this.programs.map((program) => program.killed()));
    fs.rmSync(this.directory, { recursive: true });
  }

  private createKey(index: number): Member {
    const [name, base] = [`n${index + 1}`, this.portBase + 20 * index];
    const wallet = new Wallet(`0x${String(index + 1).repeat(64)}`);
    const [dataDir, keyFile] = [path.join(this.directory, name), path.join(this.directory, `${name}.key`)];
    fs.writeFileSync(keyFile, wallet.privateKey, { mode: 0o600 });
    const [address, peer] = [wallet.address.toLowerCase(), `${HOST}:${base + 4}`];
    return { name, base, dataDir, keyFile, address, peer, entry: `${address}@${peer}` };
  }

  private serve({ name, base, dataDir }: Member, ...flags: readonly string[]): void {
    const own = ["--name", name, "--data-dir", dataDir, "--host", HOST, "--port-base", String(base)];
    const chain = ["--services", "ethereum", "--chain", "bft", "--validators", this.validators];
    // This is a variable instead of a flag, because an earlier checkout would refuse the flag.
    const variables = { QUORATE_FUND_PUBLIC_KEYS: "true" };
    this.programs.push(new Program(process.execPath, [this.command, "serve", ...own, ...chain, ...flags], variables));
  }
}
