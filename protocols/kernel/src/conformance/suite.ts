/** The whole suite, in the order of the rules that it tests. */

import { diskScenarios } from "./disk.ts";
import type { Case } from "./driver.ts";
import { effectScenarios } from "./effects.ts";
import { networkScenarios } from "./network.ts";
import { partScenarios } from "./parts.ts";
import { casesOf } from "./test-cluster.ts";
import { stepScenarios } from "./steps.ts";
import { timerScenarios } from "./timers.ts";

/** All cases of the conformance suite. A driver must pass every case that it supports. */
export const conformance: readonly Case[] = [
  ...stepScenarios,
  ...networkScenarios,
  ...effectScenarios,
  ...timerScenarios,
  ...diskScenarios,
  ...partScenarios,
]
  .flatMap(casesOf)
  .toSorted((a, b) => Number(a.rule.slice(1)) - Number(b.rule.slice(1)));
