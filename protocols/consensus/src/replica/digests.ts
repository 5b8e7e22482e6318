/**
 * The latest digests of a replica's state, each with the index after which it was taken. Only digests with the same
 * index can be compared, so all replicas choose the same indices, without an entry or a message for it: the first
 * entry in each second of the log's time, and every so many entries in case that time stands still.
 */

import type { Index } from "../log/entry.ts";
import type { StateMachine } from "./state-machine.ts";

export interface Digest {
  readonly index: Index;
  /** 32 bits. */
  readonly value: number;
}

type Digested = Pick<StateMachine<unknown>, "digest">;

const PERIOD_MS = 1000;
const PERIOD_ENTRIES = 8192;
/** A replica that lags by more is compared when it has caught up. */
const KEPT = 12;

export class Digests {
  /** The newest first. */
  latest: Digest[] = [];

  /** The entry at `index` was applied, and has moved the time of the log from `beforeMs` to `afterMs`. */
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
