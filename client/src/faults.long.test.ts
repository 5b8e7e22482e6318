import { testFaults } from "./suites/faults.fixture.ts";
import { Cluster } from "quorate/testing";

testFaults("Quorate", () => Cluster.start());
