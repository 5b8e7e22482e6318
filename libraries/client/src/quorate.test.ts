import { testKeys } from "./suites/keys.fixture.ts";
import { testLocks } from "./suites/locks.fixture.ts";
import { testQueues } from "./suites/queues.fixture.ts";
import { testRecipes } from "./suites/recipes.fixture.ts";
import { startNode } from "./suites/servers.fixture.ts";
import { testSharing } from "./suites/sharing.fixture.ts";
import { testWatches } from "./suites/watches.fixture.ts";

testKeys("Quorate", startNode);
testWatches("Quorate", startNode);
testLocks("Quorate", startNode);
testQueues("Quorate", startNode);
testRecipes("Quorate", startNode);
testSharing("Quorate", startNode);
