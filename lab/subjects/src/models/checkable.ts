/** A model with its settings, as `quorate check` runs it. */

import type { Vocabulary } from "@quorate/kernel";
import type { CheckOptions, Verdict } from "@quorate/lab/checker";

/** A model's settings by name. All values are whole numbers, and a flag is 0 or 1. */
export type Settings = Readonly<Record<string, number>>;

export interface CheckableModel {
  readonly protocol: string;
  readonly model: string;
  /** A description of the model in one line, without a full stop. */
  readonly summary: string;
  readonly settings: Settings;
  /** The invariant that this model is known to violate, if any. Such a model exists to show the counterexample. */
  readonly breaks?: string;
  /**
   * Runs the model checker on this model.
   * @param settings - A value for every name in {@link settings}.
   */
  run(settings: Settings, options: RunOptions): Verdict<Vocabulary>;
}

export type RunOptions = Pick<CheckOptions<Vocabulary>, "maxStates" | "onProgress" | "reduce">;
