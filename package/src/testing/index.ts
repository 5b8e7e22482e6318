export { Cluster, type ClusterOptions } from "./cluster.ts";
