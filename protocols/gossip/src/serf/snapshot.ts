/**
 * Serf's snapshot: the members and clocks that a node writes to its disk. After a
 * restart it rejoins through these members.
 */

import type { Address, MemberRecord, Name } from "../swim/member.ts";
import type { LTime } from "./messages.ts";
import type { SerfRecord } from "./vocabulary.ts";

/** Serf's three clocks: times of the next intent, event and query. */
export type ClockTimes = readonly [intents: LTime, events: LTime, queries: LTime];

/** The usual pause between two attempts to rejoin. */
export const REJOIN_MS = 500;

export class Snapshot {
  /**
   * The members read from the snapshot file at startup that this node is still trying to contact. A member is removed
   * once this node or its cluster lists it.
   */
  private readonly previous: Map<Name, Address> = new Map();
  private attempts = 0;
  /** Time of the first call of {@link expire}. */
  private reconnectsSince: number | undefined;
  private written: ClockTimes = [1, 1, 1];
  private count = 0;
  /** Whether the file says that the node has left its cluster, and is not to rejoin it by itself. */
  hasLeft = false;

  get hasPrevious(): boolean {
    return this.previous.size > 0;
  }

  recover(record: SerfRecord, rejoinsAfterLeave: boolean): void {
    if (record.type === "leave" && !rejoinsAfterLeave) {
      this.hasLeft = true;
      this.previous.clear();
    } else if (record.type === "notAlive") this.previous.delete(record.name);
    else if (record.type === "alive") this.previous.set(record.name, record.address);
  }

  /** Stops trying to reach a member of the snapshot. Returns whether it was still being tried. */
  forget(name: Name): boolean {
    return this.previous.delete(name);
  }

  /**
   * Stops trying to reach the snapshot's members once `timeoutMs` has passed since this method was first called.
   * Returns the members that were never reached.
   */
  expire(now: number, timeoutMs: number): readonly Name[] {
    if (!this.hasPrevious || now - (this.reconnectsSince ??= now) <= timeoutMs) return [];
    const names = [...this.previous.keys()];
    this.previous.clear();
    return names;
  }

  /**
   * Picks the next member to rejoin through, in round-robin order.
   * @returns The member's address, and whether to pause because all members have been tried.
   */
  next(name: Name, self: Address): { readonly address: Address; readonly pause: boolean } | undefined {
    for (const [member, address] of this.previous) {
      this.previous.delete(member);
      if (member === name || address === self) continue;
      this.previous.set(member, address);
      return { address, pause: ++this.attempts % this.previous.size === 0 };
    }
    return undefined;
  }

  /** Records of the clocks that changed since the last call. */
  changedClocks(times: ClockTimes): readonly SerfRecord[] {
    const changed = clockRecords(times).filter((_, i) => times[i] !== this.written[i]);
    this.written = times;
    return changed;
  }

  /**
   * Counts a written record. Returns whether most records are obsolete by now, so that the file should be compacted.
   */
  countRecord(members: number): boolean {
    this.count++;
    if (this.count < 1024 + 4 * members) return false;
    this.count = 0;
    return true;
  }
}

/** Returns the records of a compacted snapshot, which replace all others in the file. */
export function compactRecords(
  present: readonly MemberRecord[],
  times: ClockTimes,
  isStaying: boolean,
): readonly SerfRecord[] {
  return [
    ...present.map(({ name, address }) => ({ type: "alive", name, address }) as const),
    ...clockRecords(times),
    ...(isStaying ? [] : [{ type: "leave" } as const]),
  ];
}

/**
 * Returns the records for the three clocks. They store the last time used, which is one less than a clock's next time.
 */
function clockRecords([intents, events, queries]: ClockTimes): readonly SerfRecord[] {
  return [
    { type: "clock", ltime: intents - 1 },
    { type: "eventClock", ltime: events - 1 },
    { type: "queryClock", ltime: queries - 1 },
  ];
}
