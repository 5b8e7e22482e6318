/** Whether the store takes more data: not beyond the quota of this member, nor while a client has raised the alarm. */

import { type Quota } from "@quorate/gateway";

import { ALARM } from "../store/alarms.ts";
import { type EtcdStore } from "../store/store.ts";

export class Capacity {
  private readonly quota: Quota;
  private readonly store: EtcdStore;

  constructor(quota: Quota, store: EtcdStore) {
    this.quota = quota;
    this.store = store;
  }

  /** The quota of this member. */
  get bytes(): number {
    return this.quota.bytes;
  }

  /** Whether this member has reached its quota. */
  get isFull(): boolean {
    return this.quota.exceeded;
  }

  get exceeded(): boolean {
    return this.isFull || this.store.alarms.has(ALARM.noSpace);
  }

  /** Names of the alarms because of which this member rejects writes. */
  get alarms(): readonly string[] {
    const corrupt = this.store.alarms.has(ALARM.corrupt) ? ["CORRUPT"] : [];
    return this.exceeded ? ["NOSPACE", ...corrupt] : corrupt;
  }
}
