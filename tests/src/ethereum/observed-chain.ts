/**
 * Kills a chain's validators and checks its safety. No node may ever replace a block that any node has called final, or
 * a block that many later blocks build on.
 */

import assert from "node:assert/strict";

import { createPublicClient, type Hex, http, type PublicClient } from "viem";

import type { Cluster, NodeName } from "@quorate/testkit/cluster";
import { until } from "@quorate/testkit/wait";
import { RECIPIENT } from "./client-sessions.ts";

/**
 * The deadline is long because proof of work, which usually finds a block within seconds, sometimes needs much longer.
 */
const DEADLINE_MS = 120_000;
/**
 * The test treats a block as settled, meaning that it must never be replaced, once this many blocks follow it. Proof of
 * work itself calls a block final only much later.
 */
const SETTLED = 20n;
/** Number of blocks that the other nodes create while a node is down. */
const MISSED = 3n;

export class ObservedChain {
  private readonly cluster: Cluster;
  /** The blocks that must never be replaced: maps each one's hash to its height. */
  private readonly settled = new Map<Hex, bigint>();

  constructor(cluster: Cluster) {
    this.cluster = cluster;
  }

  url(name: NodeName): string {
    return `http://${this.cluster.hostOf(name)}:${this.cluster.base(name) + 7}`;
  }

  /** Kills these nodes one after the other. */
  async killEach(...names: readonly NodeName[]): Promise<void> {
    for (const name of names) await this.kill(name);
  }

  /**
   * Kills a node, runs `work`, and restarts the node after it has missed some blocks. Resolves once it has caught up.
   */
  async kill(name: NodeName, work?: () => Promise<void>): Promise<void> {
    const [other] = this.cluster.others(name) as [NodeName];
    await this.cluster.process(name).killed();
    await work?.();
    const height = (await this.heightOf(other)) + MISSED;
    await this.reaches(other, height);
    await this.cluster.start(name);
    await this.reaches(name, height);
  }

  /** Waits until a node's chain has grown by `blocks`. */
  async grows(name: NodeName, blocks: bigint): Promise<void> {
    await this.reaches(name, (await this.heightOf(name)) + blocks);
  }

  /** Waits until every node has a settled block, which must never be replaced, and then compares the nodes. */
  async agrees(): Promise<void> {
    const { names } = this.cluster;
    for (const name of names) {
      await until(`${name} has ${SETTLED} blocks`, () => this.observe(name), DEADLINE_MS);
    }
    await this.keepsBlocks();
    const balances = new Set<bigint>();
    for (const name of names) balances.add(await this.client(name).getBalance({ address: RECIPIENT }));
    assert.equal(balances.size, 1);
  }

  /**
   * Asserts that every node still has all settled blocks, which must never be replaced. Afterwards only the highest one
   * is remembered, because a chain that has it also has the earlier ones.
   */
  async keepsBlocks(): Promise<void> {
    const settled = [...this.settled].toSorted(([, a], [, b]) => Number(a - b));
    for (const name of this.cluster.names) {
      for (const [hash, blockNumber] of settled) {
        const block = await this.client(name).getBlock({ blockNumber });
        assert.equal(block.hash, hash, `block ${blockNumber} of ${name}`);
      }
    }
    for (const [hash] of settled.slice(0, -1)) this.settled.delete(hash);
  }

  client(name: NodeName): PublicClient {
    return createPublicClient({ transport: http(this.url(name)) });
  }

  private heightOf(name: NodeName): Promise<bigint> {
    return this.client(name).getBlockNumber();
  }

  private async reaches(name: NodeName, height: bigint): Promise<void> {
    const attempt = async (): Promise<boolean> => {
      await this.observe(name);
      return (await this.heightOf(name)) >= height;
    };
    await until(`${name} has block ${height}`, attempt, DEADLINE_MS);
  }

  /**
   * Records a node's settled blocks, which must never be replaced. Resolves to whether its chain is long enough to have
   * any beyond the genesis block.
   */
  async observe(name: NodeName): Promise<boolean> {
    const client = this.client(name);
    const height = (await client.getBlockNumber()) - SETTLED;
    const blocks = [await client.getBlock({ blockTag: "finalized" })];
    if (height > 0n) blocks.push(await client.getBlock({ blockNumber: height }));
    // `keepsBlocks` later checks these blocks against every node.
    for (const { number, hash } of blocks) this.settled.set(hash, number);
    return height > 0n;
  }
}
