import { testFaults } from "./suites/faults.fixture.ts";
import { testPrefixes } from "./suites/prefixes.fixture.ts";
import { testRecipeFaults } from "./suites/recipe-faults.fixture.ts";
import { startNode } from "./suites/servers.fixture.ts";
import { Cluster } from "quorate/testing";

testFaults("Quorate", () => Cluster.start());
testRecipeFaults("Quorate", () => Cluster.start());
testPrefixes("Quorate", startNode);
