/** Options of a simulation: nodes, seed, conditions, observers, and the source of choices. */

import {
  checkFlag,
  checkFunction,
  checkTypes,
  checkWholeNumber,
  type Codec,
  type NodeId,
  type OptionNames,
  type Process,
  shownValue,
  type Vocabulary,
  withDefaults,
} from "@quorate/kernel";

import type { Substitute } from "./disk.ts";
import type { Choices } from "./choices.ts";
import type { Observer } from "./observer.ts";
import { type Conditions, NO_FAULTS } from "./conditions.ts";

export interface SimulationOptions<V extends Vocabulary, P extends Process<V>> extends Partial<Conditions> {
  readonly seed: number;
  readonly nodes: readonly NodeId[];
  /** Creates a node's process at each start. `release` counts how often that node has been upgraded. */
  readonly create: (id: NodeId, release: number) => P & Process<V>;
  /** Whether to freeze messages and records, which detects protocols that change them. */
  readonly freeze?: boolean;
  readonly onNote?: (node: NodeId, note: V["Note"]) => void;
  readonly onOutput?: (node: NodeId, output: V["Output"]) => void;
  readonly observer?: Observer<V, P>;
  /**
   * Returns the placeholder that a process recovers in place of a corrupted record. Without this function, records are
   * never corrupted.
   */
  readonly substitute?: (record: V["Record"]) => Substitute<V["Record"]> | undefined;
  /**
   * Writes checkpoints for a process that does not write its own. It is called after a step if no more input is
   * pending. If a checkpoint is due, it returns the checkpoint's records.
   */
  readonly checkpoint?: (id: NodeId, process: P) => Iterable<V["Record"]> | undefined;
  /**
   * Returns the processor time that a process has used since its start, in whole milliseconds. If a step increases it,
   * the node handles nothing else for that long. By default, steps take no time.
   */
  readonly workMs?: (process: P) => number;
  /**
   * Whether a node that resumes after a pause handles its waiting events in the order in which they became due, as
   * Node's timers do. By default it uses the order in which they were scheduled, which the contract allows too (K6).
   */
  readonly resumesInDueOrder?: boolean;
  /** Whether the nodes are initially stopped. */
  readonly down?: boolean;
  /** The codec of the protocol's messages. The messages of Byzantine members must pass through it. */
  readonly messages?: Codec<V["Message"]>;
  /**
   * Plants a bug: nodes accept messages from a node whose disk was rolled back, although kernel rule K21 forbids that.
   */
  readonly acceptsOldCopies?: boolean;
  /** Supplies the simulator's choices, in place of random ones that follow from the seed and the conditions. */
  readonly choices?: Choices;
}

const OWN_OPTIONS: OptionNames<Omit<SimulationOptions<Vocabulary, never>, keyof Conditions>> = {
  seed: true,
  nodes: true,
  create: true,
  freeze: true,
  onNote: true,
  onOutput: true,
  observer: true,
  substitute: true,
  checkpoint: true,
  workMs: true,
  resumesInDueOrder: true,
  down: true,
  messages: true,
  acceptsOldCopies: true,
  choices: true,
};

/**
 * Checks the options of a simulation, and returns its conditions with their defaults.
 * @throws TypeError or RangeError that names the unknown or invalid option.
 */
export function checkedConditions<V extends Vocabulary, P extends Process<V>>(
  options: SimulationOptions<V, P>,
): Conditions {
  const conditions: Conditions = withDefaults(NO_FAULTS, options, OWN_OPTIONS);
  checkTypes(options, { seed: 0 });
  for (const name of ["freeze", "down", "resumesInDueOrder", "acceptsOldCopies"] as const)
    checkFlag(name, options[name]);
  for (const name of ["onNote", "onOutput", "substitute", "checkpoint", "workMs"] as const) {
    if (options[name] !== undefined) checkFunction(name, options[name]);
  }
  if (!Array.isArray(options.nodes)) throw new TypeError("nodes must be an array with the names of the nodes");
  if (typeof options.create !== "function") throw new TypeError("create must be a function that returns a process");
  for (const [name, value] of Object.entries(conditions)) {
    if (name.endsWith("Permille")) checkWholeNumber(name, value, 0, 1000);
  }
  for (const name of ["latencyMs", "syncMs"] as const) {
    const range: readonly number[] = conditions[name];
    if (!Array.isArray(range) || range.length !== 2) throw new TypeError(`${name} must be an array [min, max]`);
    checkWholeNumber(`${name}[0]`, range[0], 0);
    checkWholeNumber(`${name}[1]`, range[1], range[0]);
  }
  return conditions;
}

/**
 * @throws TypeError or RangeError unless a time or a duration is a number of milliseconds. A string would be appended
 *   to the clock.
 */
export function checkMs(name: string, value: unknown): void {
  if (typeof value === "number" && value >= 0) return;
  const message = `${name} is ${shownValue(value)}, but must be a number of milliseconds, and not negative`;
  throw typeof value === "number" ? new RangeError(message) : new TypeError(message);
}
