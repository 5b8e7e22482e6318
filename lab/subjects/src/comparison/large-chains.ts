/**
 * Measures how blocks spread in blockchains with 20 validators or miners and many followers, which produce no blocks. A
 * fifth of all nodes withhold blocks and transactions.
 */

import type { Engine, Hash } from "@quorate/blockchain";
import type { NodeId } from "@quorate/kernel";
import { NO_FAULTS, SeededChoices, settingsOf, Simulation, type Subject } from "@quorate/lab";

import { proofOfAuthority } from "../blockchain/authority.ts";
import type { SimNode, SimMessage, SimVocabulary } from "../blockchain/sim-node.ts";
import { proofOfStake } from "../blockchain/stake.ts";
import { proofOfWork } from "../blockchain/work.ts";
import { GENESIS_S } from "../blockchain/workload.ts";
import { markdownTable } from "../markdown.ts";

interface Spread {
  /** Messages per node and block. This includes periodic messages, but not those that spread transactions. */
  readonly messages: number;
  /** How many copies of each block a node receives on average. */
  readonly copies: number;
  /** Messages that spread transactions, per node and transaction. */
  readonly transactionMessages: number;
  /**
   * How long each block took to reach each node, counted from its first appearance anywhere, in ascending order. The
   * time is `Infinity` if the node never got the block.
   */
  readonly delaysMs: readonly number[];
  /**
   * Followers (nodes that produce no blocks) submit transactions. This is the fraction of them that the submitting node
   * later saw in a block.
   */
  readonly included: number;
}

const VALIDATORS = 20;
const NODES_MIN = 2 * VALIDATORS;
const NODES_MAX = 1_000;
/** The range of a message's one-way latency. */
const LATENCY_MS = [10, 50] as const;
/** Time in which followers start and find their neighbours. */
const JOIN_MS = 10_000;
const BLOCKS = 10;
/** Extra time at the end, for the last block to spread and the last transaction to be included. */
const REST_MS = 8_000;
const STEP_MS = 100;

export function followersText(sizes: readonly number[]): string {
  const nodes = Math.max(0, ...sizes.filter((size) => size <= NODES_MAX));
  if (nodes < NODES_MIN) return `Followers are measured among ${NODES_MIN} to ${NODES_MAX} nodes.\n`;
  const row = (name: string, spread: Spread): string[] => {
    const { messages, copies, transactionMessages, delaysMs, included } = spread;
    const times = [0.5, 0.99, 1].map((share) => delaysMs[Math.ceil(share * delaysMs.length) - 1]!);
    return [
      name,
      ...[messages, copies].map((count) => count.toFixed(1)),
      ...times.map((ms) => (ms === Infinity ? "later" : `${(ms / 1000).toFixed(1)} s`)),
      transactionMessages.toFixed(1),
      `${Math.round(100 * included)} %`,
    ];
  };
  const heading = ["messages per block", "copies", "median", "99 %", "all"];
  const caption =
    `${VALIDATORS} validators or miners with ${nodes - VALIDATORS} followers, for ${BLOCKS} blocks. ` +
    `${withholding(nodes)} followers announce blocks and transactions, but answer no request for them. ` +
    `A message takes ${LATENCY_MS.join(" to ")} ms.`;
  const table = markdownTable(
    ["protocol", ...heading, "messages per transaction", "included"],
    [
      row("Proof of authority", spreadOf(proofOfAuthority, nodes)),
      row("Proof of stake", spreadOf(proofOfStake, nodes)),
      row("Proof of work", spreadOf(proofOfWork, nodes)),
    ],
  );
  return `${caption}\n\n${table}`;
}

function withholding(nodes: number): number {
  return Math.floor(nodes / 5);
}

function spreadOf<E extends Engine>(subject: Subject<SimVocabulary, SimNode<E>>, nodes: number): Spread {
  const sizes = { nodes: VALIDATORS, followers: nodes - VALIDATORS, withholding: withholding(nodes) };
  const cluster = subject.open({ ...settingsOf(subject, {}), ...sizes }, undefined);
  const tally = new Tally();
  /** The block hashes of the first node's chain. */
  const chain: Hash[] = [];
  const simulation: Simulation<SimVocabulary, SimNode<E>> = new Simulation({
    seed: 1,
    nodes: cluster.nodes,
    create: (node) => cluster.create(node, 0),
    down: true,
    choices: new SeededChoices(1, { ...NO_FAULTS, latencyMs: LATENCY_MS, syncMs: [1, 1] }),
    observer: {
      sent: (_from, _to, message) => tally.sent(message),
      output: (node, { added, removed }) => {
        tally.arrived(node, added, simulation.now);
        if (node === cluster.nodes[0]) chain.splice(chain.length - removed.length, Infinity, ...added);
      },
    },
  });
  for (const node of cluster.nodes) {
    simulation.start(node);
    simulation.runFor(Math.floor(JOIN_MS / 2 / nodes));
  }
  simulation.runFor(JOIN_MS / 2);
  // Set the clocks only now, because no node proposes a block until it knows the time.
  for (const node of cluster.nodes) simulation.request(node, { type: "clock", unixMs: GENESIS_S * 1000 });
  const senders = cluster.nodes.slice(VALIDATORS).filter((node) => !simulation.process(node)!.isFaulty);
  let included = 0;
  tally.isCounting = true;
  for (let i = 0; i < BLOCKS; i++) {
    const request = { type: "submit", transaction: `tx${i}` } as const;
    simulation.request(senders[Math.floor((i * senders.length) / BLOCKS)]!, request, () => included++);
    while (chain.length <= i) simulation.runFor(STEP_MS);
  }
  simulation.runFor(REST_MS);
  const perBlock = nodes * chain.length;
  return {
    messages: tally.messages / perBlock,
    copies: tally.copies / perBlock,
    transactionMessages: tally.transactionMessages / (nodes * BLOCKS),
    delaysMs: chain
      .slice(0, BLOCKS)
      .flatMap((hash) => tally.delaysOf(hash, cluster.nodes))
      .toSorted((a, b) => a - b),
    included: included / BLOCKS,
  };
}

class Tally {
  isCounting = false;
  messages = 0;
  copies = 0;
  transactionMessages = 0;
  /** For each block, the time at which it first appeared in each node's chain. */
  private readonly arrivals = new Map<Hash, Map<NodeId, number>>();

  sent(message: SimMessage): void {
    if (!this.isCounting) return;
    const { type } = message.type === "gossip" ? message.message : message;
    if (type === "announce" || type === "want" || type === "transactions") this.transactionMessages++;
    else this.messages++;
    if (type === "block" || type === "proposal") this.copies++;
    if (message.type === "blocks") this.copies += message.blocks.length;
  }

  arrived(node: NodeId, blocks: readonly Hash[], now: number): void {
    for (const hash of blocks) {
      const times = this.arrivals.get(hash) ?? new Map<NodeId, number>();
      this.arrivals.set(hash, times.set(node, times.get(node) ?? now));
    }
  }

  delaysOf(hash: Hash, nodes: readonly NodeId[]): readonly number[] {
    const times = this.arrivals.get(hash)!;
    const [first] = times.values();
    return nodes.map((node) => (times.get(node) ?? Infinity) - first!);
  }
}
