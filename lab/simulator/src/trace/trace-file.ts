/**
 * A trace as a file. `quorate lab FILE` draws it and `quorate replay FILE` prints it. Neither needs the code that ran,
 * so this is how the lab shows a user's protocol or a failed test of `async` code.
 */

import type { NodeId } from "@quorate/kernel";

import type { TraceEvent } from "./trace.ts";

export interface TraceFile {
  readonly format: "quorate-trace-1";
  /** Names the run in a heading, such as "seed 17". */
  readonly title: string;
  /** The nodes, in the order in which they are drawn. */
  readonly nodes: readonly NodeId[];
  /**
   * The nodes that belong to the Quorate cluster which the user's application talks to. The lab hides their steps at
   * first.
   */
  readonly members?: readonly NodeId[];
  readonly events: readonly TraceEvent[];
  /** What went wrong, in one or more lines. It is absent if the run passed. */
  readonly failure?: string;
  /** The faults that were injected, one line for each. */
  readonly faults?: readonly string[];
  /** A command or an instruction that repeats the run. */
  readonly repeat?: string;
}
