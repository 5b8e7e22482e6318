import { testInvariants, testPlantedBugs } from "../trials.fixture.ts";
import { chubby } from "./subject.ts";

testInvariants(chubby, 40);
testPlantedBugs(chubby, {
  "grants-alone": 794,
  "ignores-drift": 36,
  "keeps-late-answers": 247,
});
