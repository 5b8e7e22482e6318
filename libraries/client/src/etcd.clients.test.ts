/** Runs the shared test suites against a real etcd. */

import { testFaults } from "./suites/faults.fixture.ts";
import { testKeys } from "./suites/keys.fixture.ts";
import { testLocks } from "./suites/locks.fixture.ts";
import { testQueues } from "./suites/queues.fixture.ts";
import { testRecipeFaults } from "./suites/recipe-faults.fixture.ts";
import { testRecipes } from "./suites/recipes.fixture.ts";
import { startEtcd, startEtcdCluster } from "./suites/servers.fixture.ts";
import { testSharing } from "./suites/sharing.fixture.ts";
import { testWatches } from "./suites/watches.fixture.ts";

testKeys("etcd", startEtcd);
testWatches("etcd", startEtcd);
testLocks("etcd", startEtcd);
testFaults("etcd", startEtcdCluster);
testRecipes("etcd", startEtcd);
testSharing("etcd", startEtcd);
testQueues("etcd", startEtcd);
testRecipeFaults("etcd", startEtcdCluster);
