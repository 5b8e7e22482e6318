/** Decides how long each message of a simulated test takes. */

import { Random } from "@quorate/kernel";
import { NO_FAULTS, SeededChoices } from "@quorate/lab";

/** Each seed picks one of these as the longest ordinary latency, so that some runs reorder much more than others. */
const LONGEST_MS = [3, 10, 30];

/** A pending delay fault. It delays the next message that `node` sends or receives, depending on `way`. */
interface Straggler {
  readonly node: number;
  readonly way: "from" | "to";
  readonly ms: number;
  readonly onDelayed: (from: number, to: number) => void;
}

/**
 * Every link has its own random numbers. When shrinking removes a fault, the links that the fault did not touch
 * therefore keep their latencies, and the failure is more likely to survive.
 */
export class Latencies extends SeededChoices {
  readonly stragglers: Straggler[] = [];
  /** The longest latency of a message that no fault delays. */
  readonly longestMs: number;
  private readonly seed: number;
  private readonly links = new Map<number, Random>();

  constructor(seed: number) {
    super(seed, { ...NO_FAULTS, syncMs: [1, 3], tornWrites: true });
    this.seed = seed;
    this.longestMs = LONGEST_MS[new Random(seed).below(LONGEST_MS.length)]!;
  }

  override message(from: number, to: number): number {
    const link = from * 1024 + to;
    let random = this.links.get(link);
    if (random === undefined) this.links.set(link, (random = new Random(this.seed).fork(link)));
    const latencyMs = 1 + random.below(this.longestMs);
    if (this.stragglers.length === 0) return latencyMs;
    const index = this.stragglers.findIndex(({ node, way }) => node === (way === "to" ? to : from));
    if (index < 0) return latencyMs;
    const straggler = this.stragglers.splice(index, 1)[0]!;
    straggler.onDelayed(from, to);
    return latencyMs + straggler.ms;
  }

  /**
   * Never postpones a node's `onIdle` call. Postponing it would only vary the size of batches, and would cost an extra
   * simulation step each time.
   */
  override busy(): boolean {
    return false;
  }
}
