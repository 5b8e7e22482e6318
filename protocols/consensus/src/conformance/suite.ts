/** The whole suite. Every ordered log must pass every scenario with every seed. */

import { graphScenarios } from "./graphs.ts";
import { memberScenarios } from "./members.ts";
import type { Scenario } from "./scenario.ts";
import { trafficScenarios } from "./traffic.ts";

export const conformance: readonly Scenario[] = [...trafficScenarios, ...memberScenarios, ...graphScenarios];
