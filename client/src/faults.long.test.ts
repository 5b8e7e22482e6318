import { testFaults } from "./suites/faults.fixture.ts";
import { Cluster } from "quorate/testing";

// The recipes meet their faults in `simulation/`. These tests remain on real nodes, because they also cover HTTP/2.
testFaults("Quorate", async () => {
  const cluster = await Cluster.start();
  return Object.assign(cluster, { stop: () => cluster.close() });
});
