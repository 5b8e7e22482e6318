/** What the workloads and the faults of a soak have in common. */

import { AssertionError } from "node:assert";
import { setTimeout as pause } from "node:timers/promises";

import type { Cluster, NodeName } from "@quorate/testkit/cluster";
import type { Variables } from "@quorate/testkit/programs";
import { within } from "@quorate/testkit/wait";
import type { FreezableDisk } from "../node/disk.ts";

/**
 * A set of clients that work on their own data while the soak test goes once through its faults. If they throw an
 * `AssertionError`, a guarantee was violated.
 */
export interface Workload {
  /** Number of operations that have succeeded. */
  readonly progress: () => number;
  /** Stops the clients and checks the history that they have seen. It works even if no node is up. */
  readonly stop: () => Promise<void>;
  /**
   * Compares what the clients have seen with the nodes' data. It is retried after any error other than an
   * `AssertionError`.
   */
  readonly verify?: () => Promise<void>;
}

export interface Round {
  readonly cluster: Cluster;
  /** A unique name, such as `round-1`, for this pass through the soak test's list of faults. */
  readonly name: string;
  /** Registers a cleanup function to run when the round has ended. */
  readonly after: (close: () => unknown) => void;
  /**
   * Counts an event for the soak test's summary. Use it for events that violate no guarantee, but are worth knowing
   * about.
   */
  readonly note: (event: string) => void;
}

/** What a fault can act on. */
export interface Stage extends Round {
  /** The disk of n3; undefined without the permission to mount one. */
  readonly disk: FreezableDisk | undefined;
  /** A node, chosen at random. */
  readonly victim: NodeName;
  /** Multiplies all durations and sizes. */
  readonly scale: number;
}

/** Causes a fault, and resolves when it has ended. The cluster may still have to recover from it. */
export type Fault = (stage: Stage) => Promise<void>;

/** The number of operations in the largest etcd transaction that the soak sends. */
export const TXN_OPS = 1000;

/** Pause between two operations of a client, which keeps the load light. */
export const THINK_MS = 1000;
const RETRY_MS = 250;
/**
 * How long the cluster may take to serve again after a fault has ended, before it counts as unavailable. The limit is
 * generous, to allow for an overloaded machine.
 */
export const PATIENCE_MS = 180_000;

/**
 * Returns the variable that tells a `quorate` command where the operator token is. In tests, commands do not inherit
 * `QUORATE_…` variables.
 */
export function operatorVariables(): Variables {
  return { QUORATE_OPERATOR_TOKEN_FILE: process.env["QUORATE_OPERATOR_TOKEN_FILE"] };
}

/**
 * Repeats `attempt` until it succeeds or an assertion fails. @throws Error "not within …" after {@link PATIENCE_MS}.
 */
export async function patiently<T>(what: string, attempt: () => Promise<T>): Promise<T> {
  const deadline = performance.now() + PATIENCE_MS;
  for (;;) {
    try {
      return await within(what, attempt(), PATIENCE_MS);
    } catch (error) {
      if (error instanceof AssertionError) throw error;
      if (performance.now() > deadline) {
        throw new Error(`not within ${PATIENCE_MS} ms: ${what}: ${String(error)}`, { cause: error });
      }
    }
    await pause(RETRY_MS);
  }
}

/**
 * Runs clients that each repeat one step. A step may fail, because nodes fail, but a failed assertion stops its client.
 */
export class Clients {
  private succeeded = 0;
  private isStopping = false;
  private violation: AssertionError | undefined;
  private readonly loops: readonly Promise<void>[];

  constructor(steps: readonly (() => Promise<unknown>)[], thinkMs: number = THINK_MS) {
    this.loops = steps.map((step) => this.repeat(step, thinkMs));
  }

  /**
   * Returns the number of successful steps.
   *
   * @throws AssertionError if a client has seen a violation
   */
  readonly progress = (): number => {
    if (this.violation !== undefined) throw this.violation;
    return this.succeeded;
  };

  /**
   * Stops the clients.
   *
   * @throws AssertionError if a client has seen a violation
   */
  readonly stop = async (): Promise<void> => {
    this.isStopping = true;
    await Promise.all(this.loops);
    if (this.violation !== undefined) throw this.violation;
  };

  private async repeat(step: () => Promise<unknown>, thinkMs: number): Promise<void> {
    while (!this.isStopping && this.violation === undefined) {
      try {
        await step();
        this.succeeded++;
      } catch (error) {
        if (error instanceof AssertionError) this.violation = error;
      }
      await pause(thinkMs);
    }
  }
}
