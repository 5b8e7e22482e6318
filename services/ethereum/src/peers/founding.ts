/**
 * Decides whether a chain is new, so that a founder with an empty disk may sign at once.
 *
 * An empty disk may also replace a lost one, whose votes the key must not contradict. So the node's own operator has to
 * say that the chain is new, with `quorate init`. That alone is not enough, because the command may have been left in a
 * start script. More than two thirds of the founders must say the same, each while it has no blocks. Once the chain
 * runs, faulty validators are too few for that.
 *
 * The exception is a chain on one machine, whose launcher has just created all directories, and so knows that the chain
 * is new.
 */

import { isMarkedFounder, unmarkFounder } from "@quorate/host";

export interface FoundingOptions {
  /** The node's data directory, in which `quorate init` leaves its marker file. */
  readonly dataDir: string;
  /** The keys of the validators in the genesis block. */
  readonly founders: readonly string[];
  /** This node's validator key, if it has one. */
  readonly self: string | undefined;
  /** Whether `--peers` lists other nodes. */
  readonly hasPeers: boolean;
  /** Whether the chain has more blocks than a minority of the founders could have made. */
  readonly hasBlocks: () => boolean;
  /** Tells the other validators that this node's operator has called the chain new. */
  readonly announce: () => void;
  readonly onAgreed: () => void;
  readonly warn: (text: string) => void;
}

export class Founding {
  /** Whether the founders have agreed that the chain is new, since this node started. */
  isAgreed = false;
  private readonly options: FoundingOptions;
  /** The founders that have called the chain new. */
  private readonly agreeing = new Set<string>();

  constructor(options: FoundingOptions) {
    this.options = options;
  }

  /** Notes that a validator has called the chain new. */
  onAnnounced(key: string): void {
    if (this.options.founders.includes(key)) this.agreeing.add(key);
  }

  /**
   * Looks for the marker file of `quorate init`, and acts on it. Call this regularly. The file stays until the first
   * block, so that it also counts after a restart.
   * @returns Whether further calls are needed.
   */
  poll(): boolean {
    const { dataDir, founders, self, hasPeers, hasBlocks, announce, onAgreed, warn } = this.options;
    if (hasBlocks()) {
      unmarkFounder(dataDir);
      return false;
    }
    if (!isMarkedFounder(dataDir)) return true;
    if (self === undefined || !founders.includes(self)) {
      warn("quorate init has no effect, because this node does not have the key of one of the --validators");
    } else if (founders.length === 1 && hasPeers) {
      warn("quorate init has no effect, because the --peers may have the chain: a single founder starts without them");
    } else {
      announce();
      this.agreeing.add(self);
      const isNew = 3 * this.agreeing.size > 2 * founders.length || isMarkedFounder(dataDir, "all");
      if (this.isAgreed || !isNew) return true;
      this.isAgreed = true;
      onAgreed();
    }
    return true;
  }
}
