/** Runs the shared test suites against Apache ZooKeeper. */

import { testAcls } from "./suites/acls.fixture.ts";
import { testKeys } from "./suites/keys.fixture.ts";
import { testLiveMaps } from "./suites/live-maps.fixture.ts";
import { testLocks } from "./suites/locks.fixture.ts";
import { testEnsemble } from "./suites/ensembles.fixture.ts";
import { testRecipeFaults } from "./suites/recipe-faults.fixture.ts";
import { testQueues } from "./suites/queues.fixture.ts";
import { testRecipes } from "./suites/recipes.fixture.ts";
import { sharedZooKeeper, startZooKeeperEnsemble } from "./suites/servers.fixture.ts";
import { testSharing } from "./suites/sharing.fixture.ts";

const startZooKeeper = sharedZooKeeper();
testAcls("ZooKeeper", startZooKeeper);
testKeys("ZooKeeper", startZooKeeper);
testLiveMaps("ZooKeeper", startZooKeeper);
testLocks("ZooKeeper", startZooKeeper);
testQueues("ZooKeeper", startZooKeeper);
testRecipes("ZooKeeper", startZooKeeper);
testSharing("ZooKeeper", startZooKeeper);
testEnsemble("ZooKeeper", startZooKeeper);
testRecipeFaults("ZooKeeper", startZooKeeperEnsemble);
