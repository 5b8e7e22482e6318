/**
 * Discards history early when a quota comes near, so that history alone never fills the store. Each round compacts the
 * older half of the revisions and waits until they are removed, and the rounds repeat until the store has room.
 *
 * Every member acts on its own sizes, because members remove compacted history at different speeds. The compaction
 * itself is a command in the log, so all members still answer alike.
 */

import type { Clock, GroupCalls } from "@quorate/service";

import { autoCompactCommand } from "../state/commands.ts";
import type { EtcdResult } from "../state/results.ts";
import type { EtcdStore } from "../state/store.ts";
import type { Capacity } from "./capacity.ts";

interface Parts {
  readonly store: EtcdStore;
  readonly calls: Pick<GroupCalls<EtcdResult>, "execute">;
  readonly capacity: Pick<Capacity, "needsEarlyCompaction" | "isOverrun">;
  readonly clock: Pick<Clock, "soon">;
  /** Removes compacted history for a few milliseconds. */
  readonly sweep: () => void;
}

export class EarlyCompaction {
  private readonly parts: Parts;
  private cancelStep: (() => void) | undefined;
  private isCompacting = false;
  /** The store's compacted revision when its last thorough sweep began. */
  private sweptAt = -1;

  constructor(parts: Parts) {
    this.parts = parts;
  }

  /** Checks the sizes. Call it after each applied batch and after each sweep. It only reads counters. */
  check(): void {
    if (this.cancelStep !== undefined || !this.parts.capacity.needsEarlyCompaction) return;
    this.cancelStep = this.parts.clock.soon(() => {
      this.cancelStep = undefined;
      this.step();
    });
  }

  close(): void {
    this.cancelStep?.();
  }

  private step(): void {
    const { store, capacity, sweep } = this.parts;
    // The background sweep takes a tenth of the time. If the writes are faster than that, sweep in every turn, which
    // also slows them down.
    if (capacity.isOverrun) sweep();
    if (!store.isSwept || !capacity.needsEarlyCompaction || this.isCompacting) return;
    if (this.sweptAt === store.compactRevision) return this.compact();
    // An ordinary sweep leaves compacted changes in segments that are mostly live. Free those before giving up history.
    this.sweptAt = store.compactRevision;
    store.sweepThoroughly();
    this.check();
  }

  private compact(): void {
    const { store, calls } = this.parts;
    const { revision, compactRevision } = store;
    if (revision === compactRevision) return;
    this.isCompacting = true;
    // The outcome does not matter, because the next check repeats a compaction that is still needed.
    calls.execute(autoCompactCommand(Math.ceil((compactRevision + revision) / 2)), () => (this.isCompacting = false));
  }
}
