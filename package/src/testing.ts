/**
 * Tests with crashes, pauses and partitions: `Cluster` starts real nodes, and `simulate` runs your own code in the
 * deterministic simulator.
 * @module quorate/testing
 */

export { type CallOptions, type CloseOptions, QuorateError } from "@quorate/calls";

export { Cluster, type ClusterOptions } from "@quorate/testing/cluster/cluster";
export { SimulationFailure } from "@quorate/testing/simulate/failure";
export type {
  Host,
  HostOptions,
  Network,
  PostgresOptions,
  Self,
  SimulatedPostgres,
} from "@quorate/testing/simulate/interfaces";
export { io } from "@quorate/testing/simulate/io";
export type { FaultKind } from "@quorate/testing/simulate/faults";
export { simulate, type SimulateOptions } from "@quorate/testing/simulate/simulate";
export type { TestContext } from "@quorate/testing/simulate/test-context";
export type { SimulatedCluster, SimulatedConnectOptions } from "@quorate/testing/simulate/cluster";
