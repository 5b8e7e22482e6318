/**
 * Clusters for tests, with crashes, pauses and partitions.
 * @module quorate/testing
 */

export { Cluster, type ClusterOptions } from "./cluster.ts";
