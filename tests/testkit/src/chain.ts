/** Runs the validators of an Ethereum chain as processes, with the means of a test's {@link Cluster}. */

import { localChain } from "@quorate/ethereum";

import type { Cluster, ClusterOptions, NodeName } from "./cluster.ts";

/**
 * Returns the options of a `Cluster` whose nodes are the independent validators of a new chain. A node that the test
 * launches under a further name gets only the chain's `--validators`.
 */
export function chainBy(kind: string, options: ClusterOptions = {}): ClusterOptions {
  const flagsOf = (name: NodeName, cluster: Cluster): readonly string[] => {
    const peers = new Map(cluster.names.map((each) => [each, { host: cluster.host, port: cluster.base(each) + 4 }]));
    const all = localChain(cluster.directory, peers);
    const own = all.get(name);
    const keyed = own === undefined ? [] : ["--peers", own["peers"]!, "--validator-key-file", own["validatorKeyFile"]!];
    return ["--chain", kind, "--validators", all.get("n1")!["validators"]!, ...keyed];
  };
  return { ...options, services: "ethereum", isIndependent: true, flagsOf };
}
