/**
 * Tests with crashes, pauses and partitions: `Cluster` starts real nodes, and `simulate` runs your own code in the
 * deterministic simulator.
 * @module quorate/testing
 */

export { type CallOptions, type CloseOptions, QuorateError } from "@quorate/calls";

export { Cluster, type ClusterOptions } from "../cluster/cluster.ts";
export { SimulationFailure } from "../simulate/failure.ts";
export type { Host, HostOptions, Network, PostgresOptions, Self, SimulatedPostgres } from "../simulate/interfaces.ts";
export { io } from "../simulate/io.ts";
export type { FaultKind } from "../simulate/faults.ts";
export { simulate, type SimulateOptions } from "../simulate/simulate.ts";
export type { TestContext } from "../simulate/test-context.ts";
export type { SimulatedCluster, SimulatedConnectOptions } from "../simulate/cluster.ts";
