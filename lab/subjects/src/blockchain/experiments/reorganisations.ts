/**
 * Measures stale blocks among honest miners. A block becomes stale when two miners each find one before either receives
 * the other's. Ten nodes run the production class, and a message takes a fixed fraction of the mean time between
 * blocks.
 */

import { fakeCrypto, fakeSigner, ProofOfWork, workGenesis } from "@quorate/blockchain";
import { Simulation } from "@quorate/lab";

import { Execution } from "../execution.ts";
import { SimNode, type SimVocabulary, MINE_MS } from "../sim-node.ts";
import { GENESIS_S, FIRST } from "../workload.ts";

export interface Reorganisations {
  readonly blocks: number;
  /** Share of blocks that are not in the final chain. */
  readonly stale: number;
  /** Counts the nodes' chain reorganisations by depth. Entry i is the number that removed at least i + 1 blocks. */
  readonly byDepth: readonly number[];
}

const NODES = Array.from({ length: 10 }, (_, i) => `n${i + 1}`);
/** Mean time between two blocks. */
const BLOCK_MS = 50 * MINE_MS;
const BITS = 0x1f00ffff;
/** Expected number of hash attempts per block with the target `BITS`. */
const ATTEMPTS = 65_537;
const DEPTHS = 6;

/**
 * Mines `blocks` blocks, and measures the stale blocks and reorganisations.
 * @param delay - Message delay as a fraction of the mean time between blocks.
 */
export function measureReorganisations(delay: number, blocks: number, seed: number): Reorganisations {
  const genesis = workGenesis(fakeCrypto, BITS, FIRST);
  const latencyMs = Math.round(delay * BLOCK_MS);
  const byDepth = Array.from({ length: DEPTHS }, () => 0);
  const count = { found: 0 };
  const world = new Simulation<SimVocabulary, SimNode<ProofOfWork>>({
    seed,
    nodes: NODES,
    latencyMs: [latencyMs, latencyMs],
    create(self) {
      const peers = NODES.filter((node) => node !== self);
      const engine = new ProofOfWork({
        crypto: fakeCrypto,
        signer: fakeSigner(self),
        genesis,
        peers,
        work: () => 0n,
        difficulty: { blockMs: 1000, periodBlocks: Number.MAX_SAFE_INTEGER, limitBits: BITS },
      });
      const speed = Math.round((ATTEMPTS * MINE_MS) / BLOCK_MS / NODES.length);
      return new SimNode(engine, new Execution(genesis), { peers, speed });
    },
    onNote(node, note) {
      if (note.type === "proposed") count.found++;
      if (note.type !== "reorganised" || node !== NODES[0]) return;
      for (let depth = 1; depth <= Math.min(note.depth, DEPTHS); depth++) byDepth[depth - 1]!++;
    },
  });
  for (const node of NODES) {
    world.request(node, { type: "clock", unixMs: GENESIS_S * 1000 }, () => {});
  }
  while (count.found < blocks) world.runFor(BLOCK_MS);
  const { height } = world.process(NODES[0]!)!.engine.head;
  return { blocks: count.found, stale: 1 - height / count.found, byDepth };
}

/**
 * An upper bound for the share of stale blocks: with the delay D and the rate λ of blocks, the chain grows at least at
 * the rate λ/(1+λD) (Sompolinsky & Zohar 2015, _Secure high-rate transaction processing in Bitcoin_).
 */
export function maxStale(delay: number): number {
  // Count only the blocks that other miners find during the delay. A miner has its own blocks at once, so they never
  // compete with each other.
  const found = (1 - 1 / NODES.length) * delay;
  return found / (1 + found);
}
