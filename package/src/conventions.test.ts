import { testConventions } from "./conventions.fixture.ts";

testConventions();
