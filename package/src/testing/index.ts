/**
 * Tests with crashes, pauses and partitions: `Cluster` starts real nodes, and `simulate` runs your own code in the
 * deterministic simulator.
 * @module quorate/testing
 */

export { Cluster, type ClusterOptions } from "./cluster.ts";
export { SimulationFailure } from "./simulation/failure.ts";
export type { Host, HostOptions, Network, Self } from "./simulation/interfaces.ts";
export type { FaultKind } from "./simulation/faults.ts";
export { simulate, type SimulateOptions } from "./simulation/simulate.ts";
export type { TestContext } from "./simulation/test-context.ts";
export type { SimulatedCluster, SimulatedConnectOptions } from "./simulation/cluster.ts";
