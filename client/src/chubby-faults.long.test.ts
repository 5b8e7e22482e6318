import { testFaults } from "./suites/faults.fixture.ts";
import { startLockCluster } from "./suites/servers.fixture.ts";

testFaults("Chubby", startLockCluster, ["watch", "members"]);
