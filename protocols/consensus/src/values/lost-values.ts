/**
 * Tracks the large values that this member's disk has lost. Readers and the background scrub add them here, and the
 * replica fetches them from other members (`replica/value-repair.ts`, replica-S22).
 */

import { ValueLost, type ValueRef } from "./value-disk.ts";

export interface LostValue {
  /**
   * - `fetching`: the replica has not yet asked all other members for it.
   * - `unavailable`: no member had a copy when they were last asked. The replica asks again from time to time.
   * - `obsolete`: no client can read the value any more, so it needs no repair.
   */
  status: "fetching" | "unavailable" | "obsolete";
  /** What the disk reported, such as "value 7 in FILE is damaged". */
  readonly cause: string;
  /** What users call the value, such as `key "a" at revision 3`. Empty until the state machine has named it. */
  label: string;
}

export class LostValues {
  readonly all: Map<ValueRef, LostValue> = new Map();
  /** The values that the replica should ask for next, in this order. */
  readonly due: Set<ValueRef> = new Set();
  /**
   * For each lost value, the callbacks of the readers that wait for its repair. Only client-facing servers register
   * callbacks, so a replica on its own remains plain data (kernel K2).
   */
  readonly readers: Map<ValueRef, (() => void)[]> = new Map();
  /**
   * Whether a running replica is fetching lost values from other members. If not, readers should not wait for a repair.
   */
  isFetched = false;

  /** Records that a value cannot be read, unless that is known already. */
  add(ref: ValueRef, cause: string): void {
    if (this.all.has(ref)) return;
    this.all.set(ref, { status: "fetching", cause, label: "" });
    this.due.add(ref);
  }

  /** Forgets a value that was repaired or released. */
  delete(ref: ValueRef): void {
    if (this.all.delete(ref)) this.due.delete(ref);
  }

  /** Makes the replica ask all members again for the values that none of them had. */
  retry(): void {
    for (const [ref, value] of this.all) {
      if (value.status !== "unavailable") continue;
      value.status = "fetching";
      this.due.add(ref);
    }
  }

  /** Whether a reader of this value should wait, because a copy may arrive soon. */
  isAwaited(ref: ValueRef): boolean {
    return this.isFetched && this.all.get(ref)?.status === "fetching";
  }

  /** The error for a reader of a value that was passed to {@link add}. */
  errorOf(ref: ValueRef): ValueLost {
    const whenFetched = (retry: () => void): void => {
      this.readers.set(ref, [...(this.readers.get(ref) ?? []), retry]);
    };
    return new ValueLost(this.describe(ref), this.isAwaited(ref) ? { ref, whenFetched } : { ref });
  }

  /** Returns a one-sentence description of a lost value and of the state of its repair. */
  describe(ref: ValueRef): string {
    const { status, cause, label } = this.all.get(ref)!;
    if (label === "") return cause;
    if (status === "fetching") return `${label} is damaged, and is being fetched from another member`;
    return `${label} is damaged, and no member that is reachable has a good copy: start the other members, or overwrite or delete it`;
  }

  /** Calls back the waiting readers whose value has been repaired, or cannot be repaired for now. */
  wakeReaders(): void {
    for (const [ref, retries] of this.readers) {
      if (this.isAwaited(ref)) continue;
      this.readers.delete(ref);
      for (const retry of retries) retry();
    }
  }
}
