/** Runs the shared test suites against PostgreSQL, directly. */

import { testFaults } from "../suites/faults.fixture.ts";
import { testRecipeFaults } from "../suites/recipe-faults.fixture.ts";
import { sharedPostgres, startPostgresNodes } from "./postgres.fixture.ts";
import { testStore } from "./suites.fixture.ts";

testStore("PostgreSQL", sharedPostgres(false));
testFaults("PostgreSQL", () => startPostgresNodes(false));
testRecipeFaults("PostgreSQL", () => startPostgresNodes(false));
