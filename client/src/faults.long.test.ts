import { testFaults } from "./suites/faults.fixture.ts";
import { testPrefixes } from "./suites/prefixes.fixture.ts";
import { startNode } from "./suites/servers.fixture.ts";
import { Cluster } from "quorate/testing";

// The recipes meet their faults in `simulation/`. These tests remain on real nodes, because they also cover HTTP/2.
testFaults("Quorate", async () => {
  const cluster = await Cluster.start();
  return Object.assign(cluster, { stop: () => cluster.close() });
});
testPrefixes("Quorate", startNode);
