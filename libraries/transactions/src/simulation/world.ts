/** The time and the network of a simulated run, in which clients and instances call the databases. */

import { Future, LEDGER_LENGTH, type Reply } from "@quorate/commit/ledger";
import { Random } from "@quorate/kernel";
import type { RunView } from "@quorate/lab";

export const DATABASES: readonly string[] = ["orders", "stock"];
/** The time of day at the start of a run. */
export const ORIGIN_MS: number = Date.UTC(2030, 0);

/** What the models need from the simulator. */
export interface Run extends Pick<RunView, "now" | "after" | "mark"> {
  violated(guarantee: string, text: string): void;
}

/** Runs the handler of a reply in the process that sent the request. It does nothing if that process has crashed. */
export type Deliver = (text: string, handler: () => void) => void;

/** An injected failure from a model, as opposed to an error in the code under test. */
export class Fault extends Error {}

export const LOST: Fault = new Fault("connection lost");

const LATENCY_MS = 5;
const STALL_MS = 2000;

export class World {
  readonly run: Run;
  /** The random generator that the simulator passed to the workload's latest operation. */
  random: Random = new Random(0);
  hasFaults = true;
  /** The time for which all machines were suspended. Their monotonic clocks do not count it. */
  suspendedMs = 0;

  constructor(run: Run) {
    this.run = run;
  }

  /** Wall-clock milliseconds since the simulation began, including the time for which machines were suspended. */
  get timeMs(): number {
    return this.run.now + this.suspendedMs;
  }

  /** Decides whether to inject a fault: true with a chance of 1 in `odds`, and never once the faults have ended. */
  fault(odds: number): boolean {
    return this.hasFaults && this.random.chance(1, odds);
  }

  pick<T>(values: readonly T[]): T {
    return values[this.random.below(values.length)]!;
  }

  /** Runs `task` after the delay of a message. */
  later(task: () => void): void {
    this.run.after(1 + this.random.below(this.fault(60) ? STALL_MS : LATENCY_MS), task);
  }

  /**
   * A request to a participant. The request or its reply may be lost, with or without an error, and the request may be
   * executed after that error.
   */
  call<T>(deliver: Deliver, text: string, execute: () => Reply<T>): Reply<T> {
    const future = new Future<T>();
    const reply = (handler: () => void): void => this.later(() => deliver(text, handler));
    const fail = (error: unknown): void => reply(() => future.reject(error));
    if (this.fault(50)) {
      this.run.mark("lost-reply");
      if (!this.fault(4)) fail(LOST);
      if (this.fault(2)) this.run.after(this.random.below(this.fault(2) ? STALL_MS : LATENCY_MS), () => void execute());
    } else {
      this.later(() => execute().then((value) => reply(() => future.resolve(value)), fail));
    }
    return future;
  }
}

export function refusal(fault: Fault): Reply<never> {
  const future = new Future<never>();
  future.reject(fault);
  return future;
}

/** Returns a database's id, which is part of the name of each transaction that it decides. */
export function ledgerOf(database: string): string {
  return database.padEnd(LEDGER_LENGTH, "0");
}
