export {
  type RunResult,
  compare,
  type ComparedEngine,
  comparedEngine,
  workload,
  type Workload,
} from "./differential.ts";
export { replicaInvariants } from "../replica/invariants.ts";
export { Journal, journalText, REMEMBERED_COMMANDS } from "../replica/journal.ts";
export { ClientHistory } from "./client-history.ts";
export type { Scenario } from "./scenario.ts";
export { conformance } from "./suite.ts";
export {
  type InvariantCheck,
  type Conditions,
  type Engine,
  type MakeSimulation,
  Violation,
  type SimulatedCluster,
  type SimulationOptions,
} from "./engine.ts";
export { BlobMap } from "../values/blob-map.ts";
