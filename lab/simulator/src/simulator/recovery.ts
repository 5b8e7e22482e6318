/**
 * Computes the state that a node would recover from its disk if it restarted now. Invariants about disks check this
 * state.
 */

import { invariant, type Position, type Process, synchronous, type Vocabulary } from "@quorate/kernel";

import type { Disk } from "./disk.ts";

export class Recovery<V extends Vocabulary, P extends Process<V>> {
  private readonly disk: Disk<V["Record"]>;
  private readonly create: () => P;
  /**
   * The process that the disk recovers to. It is created on first use and then cached, so later uses only replay the
   * records added since.
   */
  private recovered: P | undefined;
  /** Position of the last record that `recovered` has been given. */
  private position: Position = 0;
  /**
   * How often the disk's records had been replaced or lost ({@link Disk.replaced}) when `recovered` was created. If
   * that count changes, `recovered` is outdated and is built again.
   */
  private replaced = 0;

  constructor(disk: Disk<V["Record"]>, create: () => P) {
    this.disk = disk;
    this.create = create;
  }

  /**
   * Returns the process as it is after `recover` has been called with all durable records. It has not been started, and
   * you must not change it.
   */
  get process(): P {
    const { disk } = this;
    if (this.recovered === undefined || this.replaced !== disk.replaced) this.begin();
    const process = this.recovered;
    invariant(process !== undefined, "recovery has begun");
    for (; this.position < disk.durable; this.position++) {
      synchronous(process.recover?.(disk.records[this.position - disk.base]!), process, "recover");
    }
    return process;
  }

  /** Discards the cached process after an upgrade, because the new software may read the disk differently. */
  forget(): void {
    this.recovered = undefined;
  }

  private begin(): void {
    const { disk } = this;
    const process = this.create();
    for (const record of disk.checkpointed) synchronous(process.recover?.(record), process, "recover");
    this.recovered = process;
    this.position = disk.base;
    this.replaced = disk.replaced;
  }
}
