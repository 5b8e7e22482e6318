/** Describes proof of work to the simulator. Miners find blocks at random, in virtual time. */

import { type Difficulty, ProofOfWork, WORK_DEFAULTS, type WorkConfig, workGenesis } from "@quorate/blockchain";
import type { Subject } from "@quorate/lab";

import type { SimNode, SimVocabulary } from "./sim-node.ts";
import { chainSubject } from "./subject.ts";
import { SelfishMiner } from "./selfish-miner.ts";
import { workBugs } from "./work-bugs.ts";
import { FIRST, REORGANISED } from "./workload.ts";

/** The easiest mining target, in compact form. A block takes 65,537 attempts on average. */
const LIMIT_BITS = 0x1f00ffff;

/** Number of nonces that all miners together try in 50 ms, chosen so that they find a block every 2 s on average. */
const SPEED = 1_639;

const DIFFICULTY: Difficulty = { blockMs: 2000, periodBlocks: 10, limitBits: LIMIT_BITS };

export const proofOfWork: Subject<SimVocabulary, SimNode<ProofOfWork>> = chainSubject<ProofOfWork>({
  name: "proof-of-work",
  summary: "miners search for nonces, and the chain with the most work wins (Nakamoto)",
  parameters: {
    finalityDepth: {
      summary: "number of following blocks after which a block is final",
      fallback: 20,
      min: 1,
      max: 1_000,
    },
    selfish: {
      summary: "1: the first miner withholds its blocks until another one finds a block",
      fallback: 0,
      min: 0,
      max: 1,
    },
  },
  marks: [REORGANISED],
  bugs: workBugs.map(({ bug }) => bug),
  make(settings, common, nodes, bug) {
    const genesis = workGenesis(common.crypto, LIMIT_BITS, FIRST);
    const config: WorkConfig = {
      ...WORK_DEFAULTS,
      ...common,
      maxAheadMs: WORK_DEFAULTS.maxAheadMs,
      genesis,
      finalityDepth: settings["finalityDepth"]!,
      difficulty: DIFFICULTY,
      // Accept every nonce. The simulation does not hash anything; it only draws at random when each block is found.
      work: () => 0n,
    };
    const planted = workBugs.find((each) => each.bug.name === bug);
    const isSelfish = settings["selfish"] === 1 && common.signer?.address === nodes[0];
    const Miner = isSelfish ? SelfishMiner : ProofOfWork;
    const engine = planted?.make(config) ?? new Miner(config);
    return { genesis, engine, speed: Math.ceil(SPEED / nodes.length) };
  },
  // Tolerate at most one failed miner. With fewer miners, blocks come too slowly until the difficulty is adjusted.
  lost: ({ nodes = 1 }) => (nodes > 2 ? 1 : 0),
});
