/**
 * The latest digests (checksums) of a replica's state, each with the log index at which it was taken.
 *
 * Only digests with the same index can be compared, so all replicas pick the same indices without any coordination.
 * They take one at the first entry in each second of log time, and one every `PERIOD_ENTRIES` entries in case log time
 * stands still.
 */

import type { Index } from "../log/entry.ts";
import type { StateMachine } from "./state-machine.ts";

export interface Digest {
  readonly index: Index;
  /** The state's checksum, as a 32-bit number. */
  readonly value: number;
}

type Digested = Pick<StateMachine<unknown>, "digest">;

const PERIOD_MS = 1000;
const PERIOD_ENTRIES = 8192;
/**
 * Number of recent digests to keep. If a replica lags behind the oldest of them, its state is compared only after it
 * has caught up.
 */
const KEPT = 12;

export class Digests {
  /** The kept digests, newest first. */
  latest: Digest[] = [];

  /**
   * Called after the entry at `index` was applied. Takes a digest if one is due. `beforeMs` and `afterMs` are the log's
   * latest timestamp before and after that entry.
   */
  applied(index: Index, beforeMs: number, afterMs: number, machine: Digested): void {
    const isNewPeriod = Math.floor(afterMs / PERIOD_MS) > Math.floor(beforeMs / PERIOD_MS);
    if (isNewPeriod || index % PERIOD_ENTRIES === 0) this.take(index, machine);
  }

  /** Takes the digest of the present state, which replaces an earlier one with the same index. */
  take(index: Index, machine: Digested): void {
    const digest = machine.digest();
    const taken = Object.freeze({ index, value: (digest ^ (digest / 2 ** 32)) >>> 0 });
    this.latest = [taken, ...this.latest.filter((each) => each.index < index)].slice(0, KEPT);
  }
}
