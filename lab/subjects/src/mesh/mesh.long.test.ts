import { testInvariants, testPlantedBugs } from "../trials.fixture.ts";
import { mesh } from "./subject.ts";

testInvariants(mesh, 20);
testPlantedBugs(mesh);
