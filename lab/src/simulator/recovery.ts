/** The state that a node would recover from its disk at any time, for invariants about disks. */

import { invariant, type Position, type Process, type Vocabulary } from "@quorate/kernel";

import type { Disk } from "./disk.ts";

export class Recovery<V extends Vocabulary, P extends Process<V>> {
  private readonly disk: Disk<V["Record"]>;
  private readonly create: () => P;
  /** Created on first use, and updated on later uses. */
  private recovered: P | undefined;
  /** The last recovered position. */
  private position: Position = 0;
  /** The value of {@link Disk.replaced} when it was created. */
  private replaced = 0;

  constructor(disk: Disk<V["Record"]>, create: () => P) {
    this.disk = disk;
    this.create = create;
  }

  /** The process after `recover` of all durable records. It is not started and must not be changed. */
  get process(): P {
    const { disk } = this;
    if (this.recovered === undefined || this.replaced !== disk.replaced) this.begin();
    const process = this.recovered;
    invariant(process !== undefined, "recovery has begun");
    for (; this.position < disk.durable; this.position++) {
      process.recover?.(disk.records[this.position - disk.base]!);
    }
    return process;
  }

  /** Another release reads the disk from now on. */
  forget(): void {
    this.recovered = undefined;
  }

  private begin(): void {
    const { disk } = this;
    const process = this.create();
    for (const record of disk.checkpointed) process.recover?.(record);
    this.recovered = process;
    this.position = disk.base;
    this.replaced = disk.replaced;
  }
}
