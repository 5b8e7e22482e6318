/** Options of a simulation: nodes, seed, conditions, observers, and the source of choices. */

import type { Codec, NodeId, Process, Vocabulary } from "@quorate/kernel";

import type { Substitute } from "./disk.ts";
import type { Choices } from "./choices.ts";
import type { Observer } from "./observer.ts";
import type { Conditions } from "./conditions.ts";

export interface SimulationOptions<
  V extends Vocabulary,
  P extends Process<V>,
> extends Partial<Conditions> {
  readonly seed: number;
  readonly nodes: readonly NodeId[];
  /** Creates a node's process at each start. `release` is the number of upgrades of that node. */
  readonly create: (id: NodeId, release: number) => P & Process<V>;
  /** Whether to freeze messages and records, which detects protocols that change them. */
  readonly freeze?: boolean;
  readonly onNote?: (node: NodeId, note: V["Note"]) => void;
  readonly onOutput?: (node: NodeId, output: V["Output"]) => void;
  readonly observer?: Observer<V, P>;
  /** The placeholder of a lost record. Without this function, disks lose no records. */
  readonly substitute?: (record: V["Record"]) => Substitute<V["Record"]> | undefined;
  /**
   * Called after a step without further pending input, on behalf of the layer above the process.
   * Returns records for a checkpoint if one is due.
   */
  readonly checkpoint?: (id: NodeId, process: P) => Iterable<V["Record"]> | undefined;
  /**
   * The processor time that a process has used since its start, in whole milliseconds. After a step its node handles
   * nothing for as long as that has grown. Default: steps take no time.
   */
  readonly workMs?: (process: P) => number;
  /** Whether the nodes are initially stopped. */
  readonly down?: boolean;
  /** The encoding on the wire, which the messages of hostile members go through. */
  readonly messages?: Codec<V["Message"]>;
  /** Planted bug: nodes accept messages of a node on an older copy of its disk (kernel K21). */
  readonly acceptsOldCopies?: boolean;
  /** The source of choices, instead of random numbers and conditions. */
  readonly choices?: Choices;
}
