/**
 * A pool of virtual machines for calls such as `eth_call`. Each call gets its own machine, so that a long call does not
 * delay the others.
 */

import { setImmediate as otherEvents } from "node:timers/promises";

import type { VM } from "@ethereumjs/vm";

import { type Base, Machine, type MachineOptions } from "./machine.ts";

/** How many idle machines are kept for later calls, along with their caches of accounts. */
const IDLE = 2;

export class CallMachines {
  private readonly options: MachineOptions;
  private readonly idle: Machine[] = [];

  constructor(options: MachineOptions) {
    this.options = options;
  }

  /** Runs `work` on the state of `base`, and then discards its changes. */
  async run<T>(base: Base, work: (vm: VM) => Promise<T>): Promise<T> {
    const machine = this.idle.pop() ?? new Machine(this.options);
    try {
      return await machine.run(base, work);
    } finally {
      if (this.idle.length < IDLE) this.idle.push(machine);
    }
  }
}

/**
 * Shares the CPU among long-running EVM executions. Only one paused execution resumes per event-loop iteration, so that
 * together they do not starve other events.
 */
export class Slices {
  private last: Promise<unknown> = Promise.resolve();

  /** Resolves when it is the caller's turn to continue. */
  next(): Promise<unknown> {
    this.last = this.last.then(() => otherEvents());
    return this.last;
  }
}
