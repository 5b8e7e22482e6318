/** Runs the shared test suites against PostgreSQL, through PgBouncer in transaction mode. */

import { testFaults } from "../suites/faults.fixture.ts";
import { testRecipeFaults } from "../suites/recipe-faults.fixture.ts";
import { sharedPostgres, startPostgresNodes } from "./postgres.fixture.ts";
import { testStore } from "./suites.fixture.ts";

testStore("PgBouncer", sharedPostgres(true));
testFaults("PgBouncer", () => startPostgresNodes(true));
testRecipeFaults("PgBouncer", () => startPostgresNodes(true));
