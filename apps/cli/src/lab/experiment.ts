/** The shape of an experiment, which the command and each protocol's list of experiments share. */

import type { Terminal } from "../terminal/terminal.ts";

export interface ExperimentFlags {
  readonly experiment?: string;
  /** One cluster size, or several to compare. */
  readonly nodes?: number | readonly number[];
  readonly seed?: number;
  readonly seeds?: number;
  readonly svg?: string;
}

interface Report {
  readonly table: string;
  readonly svg?: string;
}

/** The experiments of a protocol, by name. The first one is the default. */
export type Experiments = ReadonlyMap<string, (flags: ExperimentFlags, terminal: Terminal) => Report>;
