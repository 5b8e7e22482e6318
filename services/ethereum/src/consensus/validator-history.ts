/**
 * An index of who has validated which blocks, and of how well. It is derived from the stored final blocks alone, so a
 * node that started from a downloaded state builds the same one in the background.
 */

import type { StakeRules, StakeState } from "@quorate/blockchain";
import { invariant } from "@quorate/kernel";

import type { Store } from "../storage/store.ts";
import { storedBlock } from "./engine-blocks.ts";

/** A validator's record since the genesis block. A height is 0 if there is no such block. */
export interface ProposerStats {
  readonly proposed: number;
  readonly lastProposed: number;
  /** The number of rounds in which it was this validator's turn to propose, and that ended without a block. */
  readonly missedRounds: number;
  readonly lastMissed: number;
}

interface Stored {
  /** The consensus state after the last block that the index covers. */
  readonly state: StakeState;
  /** Each set of validators with the first block that it decided on, oldest first. */
  readonly sets: readonly (readonly [height: number, validators: readonly string[]])[];
  readonly turns: readonly (readonly [validator: string, turns: ProposerStats])[];
}

const KEY = "mvalidators";
/** The index is stored at least once in this many blocks. A restart reads the later blocks again. */
const SAVED_BLOCKS = 1000;
const NO_STATS: ProposerStats = { proposed: 0, lastProposed: 0, missedRounds: 0, lastMissed: 0 };

export class ValidatorHistory {
  private readonly store: Store;
  private readonly rules: StakeRules;
  private state: StakeState;
  private sets: Stored["sets"];
  private readonly turns: Map<string, ProposerStats>;
  private running: Promise<void> = Promise.resolve();
  private target = 0;
  private isClosed = false;

  private constructor(store: Store, rules: StakeRules, { state, sets, turns }: Stored) {
    this.store = store;
    this.rules = rules;
    this.state = state;
    this.sets = sets;
    this.turns = new Map(turns);
  }

  /** @param first - The consensus state after the genesis block. */
  static async open(store: Store, rules: StakeRules, first: StakeState): Promise<ValidatorHistory> {
    const bytes = await store.get(KEY);
    const empty: Stored = { state: first, sets: [[0, first.admitted]], turns: [] };
    // The cast is safe because `save` wrote these bytes.
    return new ValidatorHistory(store, rules, bytes ? (JSON.parse(Buffer.from(bytes).toString()) as Stored) : empty);
  }

  /** The height of the last block that the index covers. */
  get height(): number {
    return this.state.height;
  }

  /** Returns the validators that decided on a block, or undefined if the index does not cover it yet. */
  validatorsOf(height: number): readonly string[] | undefined {
    return height > this.height ? undefined : this.sets.findLast(([from]) => from <= height)?.[1];
  }

  statsOf(validator: string): ProposerStats {
    return this.turns.get(validator) ?? NO_STATS;
  }

  /** Extends the index up to a final block that is in the store. */
  extend(height: number): Promise<void> {
    if (height <= this.target) return this.running;
    this.target = height;
    this.running = this.running.then(() => this.read(height));
    return this.running;
  }

  /** Resolves once the store is no longer in use. */
  async close(): Promise<void> {
    this.isClosed = true;
    await this.running.catch(() => {});
  }

  private async read(last: number): Promise<void> {
    let hasMissed = false;
    while (this.height < last && !this.isClosed) {
      const block = await storedBlock(this.store, this.height + 1);
      invariant(block !== undefined, "every final block is stored");
      const { height, proposer } = block;
      const state = this.rules.next(this.state, block);
      invariant(typeof state !== "string", "a final block obeys the rules");
      const validators = this.rules.validatorsOf(this.state).map(({ address }) => address);
      if (validators.join() !== this.sets.at(-1)![1].join()) this.sets = [...this.sets, [height, validators]];
      for (const validator of this.rules.missedBy(this.state, block)) {
        const turns = this.statsOf(validator);
        this.turns.set(validator, { ...turns, missedRounds: turns.missedRounds + 1, lastMissed: height });
        hasMissed = true;
      }
      const turns = this.statsOf(proposer);
      this.turns.set(proposer, { ...turns, proposed: turns.proposed + 1, lastProposed: height });
      this.state = state;
      if (height % SAVED_BLOCKS === 0) await this.save();
    }
    // A counter that is lower after a restart would set off alerts, because monitoring takes that for new events.
    if (hasMissed) await this.save();
  }

  private save(): Promise<void> {
    const stored: Stored = { state: this.state, sets: this.sets, turns: [...this.turns] };
    return this.store.write([[KEY, Buffer.from(JSON.stringify(stored))]]);
  }
}
