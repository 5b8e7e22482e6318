import { testFaults } from "./suites/faults.fixture.ts";
import { testRecipeFaults } from "./suites/recipe-faults.fixture.ts";
import { startCluster } from "./suites/servers.fixture.ts";

// The recipes meet most of their faults in `simulation/`. These tests remain on real nodes, because they also cover
// HTTP/2.
testFaults("Quorate", () => startCluster("etcd"));
testRecipeFaults("Quorate", () => startCluster("etcd"));
