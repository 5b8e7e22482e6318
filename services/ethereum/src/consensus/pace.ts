/** How often a chain makes blocks: the operator's settings, completed by each engine's defaults. */

import { CHAIN_DEFAULTS, STAKE_DEFAULTS } from "@quorate/blockchain";

import { type ChainPlan, isByzantine } from "../genesis/chain-plan.ts";
import type { BlockTiming, ChainTransition } from "../genesis/parameters.ts";

type ChainKind = ChainPlan["kind"];

export interface Pace {
  /** Seconds between two blocks while there are transactions. Under proof of work, it is the intended mean. */
  readonly periodS: number;
  /** Seconds between two blocks of an idle chain. It equals `periodS` on a chain that never slows down. */
  readonly emptyPeriodS: number;
  /**
   * After the last transaction, the chain makes this many more blocks at intervals of `periodS`. Then it counts as
   * idle, and slows down to `emptyPeriodS`.
   */
  readonly confirmations: number;
  /**
   * The time that a proposer has, which is also each transaction's time limit. Under Byzantine consensus it is the
   * timeout for a proposal. The other engines have no such timeout, so they take its default, or the block period if
   * that is longer.
   */
  readonly proposeMs: number;
}

const PERIOD_S = 1;
const WORK_PERIOD_S = 3;
/** An empty block takes about 6 kB on disk, so an idle day takes about 2 MB. */
const EMPTY_PERIOD_S = 300;
/**
 * Many tools wait for some blocks after a transaction even if it is final: Hardhat Ignition for 5, and others for up to
 * 12. Without these blocks, each step of a deployment would take several periods for empty blocks.
 */
const CONFIRMATIONS = 12;

/**
 * Completes the settings. By default, a chain slows down once its last transaction is final and has its confirmations.
 * Proof of work never does, because miners must keep up with an attacker. A period for empty blocks that the operator
 * has set applies to every empty block, as in Besu.
 */
export function paceOf(kind: ChainKind, timing: BlockTiming = {}): Pace {
  const periodS = timing.blockPeriodSeconds ?? (kind === "proof-of-work" ? WORK_PERIOD_S : PERIOD_S);
  const isAutomatic = kind !== "proof-of-work" && timing.emptyBlockPeriodSeconds === undefined;
  const emptyPeriodS = isAutomatic ? EMPTY_PERIOD_S : (timing.emptyBlockPeriodSeconds ?? periodS);
  const wanted = isByzantine(kind) ? CONFIRMATIONS : CHAIN_DEFAULTS.finalityDepth;
  const usualS = STAKE_DEFAULTS.proposeMs / 1000;
  const proposeMs = 1000 * (isByzantine(kind) ? (timing.requestTimeoutSeconds ?? usualS) : Math.max(usualS, periodS));
  return { periodS, emptyPeriodS: Math.max(periodS, emptyPeriodS), confirmations: isAutomatic ? wanted : 0, proposeMs };
}

/** Returns the pace for the block of this height, on a chain whose transitions may have changed the periods. */
export function paceAt(
  kind: ChainKind,
  first: BlockTiming | undefined,
  later: readonly ChainTransition[],
  height: number,
): Pace {
  return paceOf(kind, later.findLast(({ block }) => block <= height) ?? first);
}

/**
 * Returns by how many seconds the next block is late. The count begins one second before the block is due. On a chain
 * with one block per second, the result is thus the age of the head block.
 * @param ageS - The age of the head.
 * @param waitedS - For how long transactions have been waiting for the next block.
 */
export function overdueS(kind: ChainKind, pace: Pace, ageS: number, waitedS: number): number {
  // Mining times vary more when the mean period is longer, so scale the head's age down for periods above
  // `WORK_PERIOD_S`.
  if (kind === "proof-of-work") return Math.floor(ageS * Math.min(1, WORK_PERIOD_S / pace.periodS));
  return Math.max(0, 1 + Math.max(ageS - pace.emptyPeriodS, waitedS - pace.periodS));
}
