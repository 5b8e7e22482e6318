/** The interface of the suite's scenarios. */

import type { LogVocabulary } from "../log/ordered-log.ts";
import type { Engine, MakeSimulation } from "./engine.ts";

export interface Scenario {
  /** The property that the scenario tests, as a sentence. */
  readonly name: string;
  /** Default number of seeds; scenarios without random events need one. */
  readonly seeds: number;
  /** @throws Violation if the engine violates a rule. */
  play<L extends LogVocabulary>(engine: Engine<L>, makeSimulation: MakeSimulation<L>, seed: number): void;
}
