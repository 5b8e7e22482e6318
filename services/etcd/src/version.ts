/**
 * The etcd version that a member reports. Clients choose features by it: Kubernetes, for example, serves consistent
 * reads from its cache only from 3.5.13 on. So it names the newest release whose calls we serve.
 */
export const ETCD_VERSION = "3.7.1";

/** The cluster version and the storage version. As in etcd, both are {@link ETCD_VERSION} with the patch number 0. */
export const CLUSTER_VERSION = "3.7.0";
