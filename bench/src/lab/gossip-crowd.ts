/**
 * A minimal gossip protocol for clusters of thousands, which shows the cost of the simulator
 * itself.
 */

import { type Context, type NodeId, type Process, Random, type VocabularyOf } from "@quorate/kernel";
import { Simulation } from "@quorate/lab";

type GossipVocabulary = VocabularyOf<{ Message: number; Timer: "gossip" }>;

/** Periodically sends the highest known number to a neighbour. */
class Gossip implements Process<GossipVocabulary> {
  known: number;
  private readonly neighbours: readonly NodeId[];

  constructor(known: number, neighbours: readonly NodeId[]) {
    this.known = known;
    this.neighbours = neighbours;
  }

  onStart(ctx: Context<GossipVocabulary>): void {
    ctx.setTimer("gossip", 100, 100);
  }

  onTimer(ctx: Context<GossipVocabulary>): void {
    ctx.sendEagerly(this.neighbours[ctx.choose(this.neighbours.length)]!, this.known);
    ctx.setTimer("gossip", 100, 100);
  }

  onMessage(_ctx: Context<GossipVocabulary>, _from: NodeId, message: number): void {
    this.known = Math.max(this.known, message);
  }
}

const NEIGHBOURS = 20;

/**
 * Creates a simulated gossip cluster. One node starts with the highest number, which equals `size`, and spreads it to
 * the others.
 */
export function crowd(size: number): Simulation<GossipVocabulary, Gossip> {
  const nodes = Array.from({ length: size }, (_, i) => `n${i}`);
  const random = new Random(7);
  return new Simulation<GossipVocabulary, Gossip>({
    seed: 1,
    nodes,
    create: (id) => {
      const neighbours = Array.from({ length: NEIGHBOURS }, () => nodes[random.below(size)]!);
      return new Gossip(id === "n0" ? size : 0, neighbours);
    },
    latencyMs: [1, 50],
    latencyShape: "exponential",
    lossPermille: 10,
  });
}
