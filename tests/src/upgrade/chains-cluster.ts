/** Runs the nodes of a chain for the upgrade tests, several of which share the processor at once. */

import { Cluster, type ClusterOptions, type NodeName } from "@quorate/testkit/cluster";
import { withServers } from "@quorate/testkit/servers";

import { CHAIN_DEADLINE_MS } from "./chains-content.ts";

export class ChainCluster extends Cluster {
  /** A chain's node serves only once it has a recent block, so it gets as much time as a block does. */
  override async serving(...names: readonly NodeName[]): Promise<void> {
    for (const name of names) {
      const serves = async (): Promise<boolean> => {
        const { healthy, reason } = await this.status(name);
        if (!healthy) throw new Error(reason);
        return true;
      };
      await this.process(name).until(`${name} serves`, serves, CHAIN_DEADLINE_MS);
    }
  }
}

/** Runs a test on serving nodes, and cleans up after it. */
export function withChain(options: ClusterOptions, body: (cluster: Cluster) => Promise<void>): Promise<void> {
  return withServers(new ChainCluster(options), async (cluster) => {
    await cluster.start(...cluster.names);
    await body(cluster);
  });
}
