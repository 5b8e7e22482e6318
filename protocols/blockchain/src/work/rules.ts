/** The rules of Nakamoto's proof of work, for this package's headers and for those of Bitcoin. */

import { hasEmptyProof, type Header } from "../block.ts";
import type { Validator } from "../seals.ts";
import type { Hash } from "../crypto.ts";
import type { Rules } from "../rules.ts";
import { retarget, type Difficulty, targetOf, workOf } from "./targets.ts";
import type { WorkState } from "../state.ts";

/** The header fields that the proof-of-work rules read. */
export interface WorkFields {
  readonly timestamp: number;
  readonly bits: number;
}

/** A block's timestamp must exceed the median timestamp of this many preceding blocks (Bitcoin's median time past). */
const MEDIAN_BLOCKS = 11;

export function firstWorkState({ timestamp, bits }: WorkFields): WorkState {
  const work = workOf(targetOf(bits)!);
  return { type: "work", work, height: 0, bits, periodFrom: timestamp, recent: [timestamp] };
}

/** The target of the next block, in compact form. */
export function nextBits(before: WorkState, difficulty: Difficulty): number {
  const { height, bits, periodFrom, recent } = before;
  const isSamePeriod = (height + 1) % difficulty.periodBlocks !== 0;
  return isSamePeriod ? bits : retarget(bits, recent.at(-1)! - periodFrom, difficulty);
}

/** Returns the consensus state after a header, or the rule that the header breaks. */
export function nextWorkState(
  before: WorkState,
  { timestamp, bits }: WorkFields,
  difficulty: Difficulty,
): WorkState | string {
  const { height, work, periodFrom, recent } = before;
  if (bits !== nextBits(before, difficulty)) return "work-R2: the target must follow from the chain";
  const median = recent.toSorted((a, b) => a - b)[Math.floor(recent.length / 2)]!;
  if (timestamp <= median) return "work-R3: a block must be later than the median of the last 11";
  return {
    type: "work",
    work: work + workOf(targetOf(bits)!),
    height: height + 1,
    bits,
    periodFrom: (height + 1) % difficulty.periodBlocks === 0 ? timestamp : periodFrom,
    recent: [...recent, timestamp].slice(-MEDIAN_BLOCKS),
  };
}

/**
 * The hash that miners compute, as a number below 2^256. A pure function.
 *
 * @param header - Hash of the header with the nonce 0.
 */
export type WorkFunction = (header: Hash, nonce: number) => bigint;

export interface WorkRulesConfig {
  readonly difficulty: Difficulty;
  readonly work: WorkFunction;
  /** Hash of a header. */
  readonly hashOf: (header: Header) => Hash;
}

export class WorkRules implements Rules<WorkState> {
  private readonly config: WorkRulesConfig;

  constructor(config: WorkRulesConfig) {
    this.config = Object.freeze(config);
  }

  initial({ seal, timestamp }: Header): WorkState {
    const bits = seal.type === "work" ? seal.bits : 0;
    if (targetOf(bits) === undefined) throw new RangeError("the first block must have a target");
    return Object.freeze(firstWorkState({ timestamp, bits }));
  }

  next(before: WorkState, { seal, timestamp }: Header): WorkState | string {
    if (seal.type !== "work") return "work-R1: the block belongs to another engine";
    const state = nextWorkState(before, { timestamp, bits: seal.bits }, this.config.difficulty);
    return typeof state === "string" ? state : Object.freeze(state);
  }

  isProven(_before: WorkState, header: Header): boolean {
    const { seal } = header;
    if (seal.type !== "work" || !hasEmptyProof(header)) return false;
    const unsolved = this.config.hashOf({ ...header, seal: { ...seal, nonce: 0 } });
    return this.config.work(unsolved, seal.nonce) <= targetOf(seal.bits)!;
  }

  weightOf({ work }: WorkState): bigint {
    return work;
  }

  /** Proof of work has no validators, because every node may mine. */
  validatorsOf(): readonly Validator[] {
    return [];
  }
}
