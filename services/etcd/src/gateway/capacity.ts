/** Whether the store takes more data: not beyond the quota, nor while a client has raised the alarm. */

import { getHeapStatistics } from "node:v8";

import { ALARM } from "../state/alarms.ts";
import { type EtcdStore } from "../state/store.ts";
import { type Calls } from "./calls.ts";

/** The rest is for requests, lists and snapshots. NODE_OPTIONS=--max-old-space-size=MB changes the limit. */
const HEAP_BYTES = getHeapStatistics().heap_size_limit / 2;
/** A `Map` takes 2^24 entries, in Node 24 half of them. The difference is for commands in flight. */
const MOST_LEASES = (Number.parseInt(process.versions.node, 10) < 24 ? 2 ** 24 : 2 ** 23) - 2 ** 19;

export class Capacity {
  private readonly limitOf: () => number;
  private readonly store: EtcdStore;
  private readonly calls: Pick<Calls, "pendingBytes">;

  constructor(limitOf: () => number, store: EtcdStore, calls: Pick<Calls, "pendingBytes">) {
    this.limitOf = limitOf;
    this.store = store;
    this.calls = calls;
  }

  /** The quota. */
  get bytes(): number {
    return this.limitOf();
  }

  /** Whether this member has reached the quota. */
  get isFull(): boolean {
    return sizeOf(this.store) > this.bytes;
  }

  get exceeded(): boolean {
    return this.isFull || this.store.alarms.has(ALARM.noSpace);
  }

  /** Whether a command may add data. Pending commands count, since concurrent calls would all see the same size. */
  get hasRoom(): boolean {
    return this.hasRoomBeside(0);
  }

  /** The same, with pending commands that did not come from etcd clients. */
  hasRoomBeside(addedBytes: number): boolean {
    const { store, calls, bytes } = this;
    const size = sizeOf(store) + calls.pendingBytes + addedBytes;
    return size <= bytes && !store.alarms.has(ALARM.noSpace);
  }

  /** Names of the alarms because of which this member rejects writes. */
  get alarms(): readonly string[] {
    const corrupt = this.store.alarms.has(ALARM.corrupt) ? ["CORRUPT"] : [];
    return this.exceeded ? ["NOSPACE", ...corrupt] : corrupt;
  }
}

/** In bytes; infinite if the process has no room for more keys or leases, whatever the quota. */
function sizeOf(store: EtcdStore): number {
  const { leases, heap, total } = store.sizes();
  return leases > MOST_LEASES || heap > HEAP_BYTES ? Infinity : total;
}
