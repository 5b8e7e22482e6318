/**
 * The interface through which the simulator makes every nondeterministic choice, such as the delay of a message. One
 * implementation returns random results according to the run's conditions. Another reads them from a recorded list,
 * which is how failing runs are replayed, edited and shrunk.
 *
 * Nodes are identified by their index in the cluster's list.
 */

import { Random } from "@quorate/kernel";

import { NO_FAULTS, type Conditions } from "./conditions.ts";

/**
 * Returned instead of a delay if something never arrives: a message, a duplicate of one, or a hint that a node is
 * unreachable.
 */
export const LOST = -1;

export interface Choices {
  /**
   * Returns the delay of the next message on a directed link, or {@link LOST}. `crowded` says that the link has reached
   * its capacity.
   */
  message(from: number, to: number, crowded: boolean, now: number): number;
  /** Returns the delay of a duplicate of the last message, or {@link LOST} if there is no duplicate. */
  copy(from: number, to: number): number;
  /** Returns the random extra delay of a timer, in `[0, range]`. */
  jitter(node: number, timer: string, range: number): number;
  /** Duration of a node's next write. */
  write(node: number): number;
  /** Whether a node's next checkpoint is never completed. */
  losesCheckpoint(node: number): boolean;
  /** Whether a node postpones `onIdle`, if other input is due at the same time. */
  busy(node: number): boolean;
  /** Result of `choose` for a node's process, in `[0, count)`. */
  choice(node: number, count: number): number;
  /** Returns how many of a node's `unsynced` records survive its crash. The survivors are always the oldest ones. */
  kept(node: number, unsynced: number): number;
  /** Time until `node` receives a hint that `gone` is unreachable, or {@link LOST}. */
  hint(node: number, gone: number): number;
  /** Deviation of a node's clock rate, in parts per thousand. */
  rate(node: number): number;
  /** Initial value of a node's clock. */
  offset(node: number): number;
  /** Ends the random faults: from now on, nothing is lost, duplicated or stalled. */
  calm(): void;
}

/**
 * Quantiles of the exponential distribution: -256·ln(1 − (i + ½)/64), rounded. They are in a table because logarithms
 * differ between JavaScript engines.
 */
const EXPONENTIAL: readonly number[] = [
  2, 6, 10, 14, 19, 23, 27, 32, 36, 41, 46, 51, 56, 61, 66, 71, 76, 82, 87, 93, 99, 105, 111, 117, 124, 130, 137, 144,
  151, 158, 166, 173, 181, 190, 198, 207, 216, 226, 236, 246, 256, 268, 279, 291, 304, 318, 332, 347, 363, 380, 398,
  418, 439, 463, 488, 517, 549, 585, 628, 680, 744, 830, 961, 1242,
];
const LONGEST = EXPONENTIAL.at(-1)!;

/** Once the faults have ended, delays vary by at most this many milliseconds. */
const FAIR_MS = 10;

/**
 * Makes random choices from a seed. Each kind of choice has its own generator, so that an extra choice of one kind does
 * not affect the others.
 */
export class SeededChoices implements Choices {
  private conditions: Conditions;
  private readonly network: Random;
  private readonly disks: Random;
  private readonly timers: Random;
  private readonly turns: Random;
  private readonly choices: Random;
  private readonly crashes: Random;
  private readonly clocks: Random;
  /** A random number from which the constant extra delay of each link is derived. */
  private readonly salt: number;
  private readonly clogged: Map<number, number> = new Map();

  constructor(seed: number, conditions: Conditions) {
    this.conditions = conditions;
    const root = new Random(seed);
    this.network = root.fork(1);
    this.disks = root.fork(2);
    this.timers = root.fork(3);
    this.turns = root.fork(4);
    this.choices = root.fork(5);
    this.crashes = root.fork(6);
    this.clocks = root.fork(7);
    this.salt = root.next();
  }

  message(from: number, to: number, crowded: boolean, now: number): number {
    const { lossPermille, clogPermille, clogMs } = this.conditions;
    if (crowded) return LOST;
    if (lossPermille > 0 && this.network.chance(lossPermille, 1000)) return LOST;
    const delay = this.latency(from, to);
    if (clogPermille === 0) return delay;
    const link = from * 0x1_0000 + to;
    if (this.network.chance(clogPermille, 1000)) {
      this.clogged.set(link, now + this.network.below(clogMs + 1));
    }
    return Math.max(delay, (this.clogged.get(link) ?? 0) - now);
  }

  copy(from: number, to: number): number {
    const { duplicatePermille } = this.conditions;
    if (duplicatePermille === 0 || !this.network.chance(duplicatePermille, 1000)) return LOST;
    return this.latency(from, to);
  }

  private latency(from: number, to: number): number {
    const { latencyMs, latencyShape, linkSpreadMs } = this.conditions;
    const [min, max] = latencyMs;
    let delay = min;
    if (max > min) {
      delay =
        latencyShape === "uniform"
          ? min + this.network.below(max - min + 1)
          : min + Math.floor((EXPONENTIAL[this.network.below(64)]! * (max - min)) / LONGEST);
    }
    if (linkSpreadMs === 0) return delay;
    const mixed = Math.imul(this.salt ^ (from * 0x9e37 + to), 0x85ebca6b) >>> 8;
    return delay + (mixed % (linkSpreadMs + 1));
  }

  jitter(_node: number, _timer: string, range: number): number {
    return this.timers.below(range + 1);
  }

  write(_node: number): number {
    const { syncMs, stallPermille, stallMs } = this.conditions;
    const [min, max] = syncMs;
    const usual = max > min ? min + this.disks.below(max - min + 1) : min;
    if (stallPermille === 0 || !this.disks.chance(stallPermille, 1000)) return usual;
    return usual + this.disks.below(stallMs + 1);
  }

  losesCheckpoint(_node: number): boolean {
    const { lostCheckpointPermille } = this.conditions;
    return lostCheckpointPermille > 0 && this.disks.chance(lostCheckpointPermille, 1000);
  }

  busy(_node: number): boolean {
    return this.turns.chance(1, 2);
  }

  choice(_node: number, count: number): number {
    return this.choices.below(count);
  }

  kept(_node: number, unsynced: number): number {
    return this.conditions.tornWrites && unsynced > 0 ? this.crashes.below(unsynced + 1) : 0;
  }

  hint(_node: number, _gone: number): number {
    if (!this.conditions.hints || this.crashes.chance(1, 2)) return LOST;
    const [min, max] = this.conditions.latencyMs;
    return min + this.crashes.below(max - min + 1);
  }

  rate(_node: number): number {
    const { driftPermille } = this.conditions;
    return driftPermille === 0 ? 0 : this.clocks.below(driftPermille + 1);
  }

  offset(_node: number): number {
    const { clockOffsetMs } = this.conditions;
    return clockOffsetMs === 0 ? 0 : this.clocks.below(clockOffsetMs);
  }

  calm(): void {
    const [min, max] = this.conditions.latencyMs;
    const [quick, slow] = this.conditions.syncMs;
    this.clogged.clear();
    this.conditions = {
      ...NO_FAULTS,
      latencyMs: [min, Math.min(max, min + FAIR_MS)],
      syncMs: [quick, Math.min(slow, quick + FAIR_MS)],
    };
  }
}
