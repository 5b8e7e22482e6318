import { testInvariants, testPlantedBugs } from "../trials.fixture.ts";
import { paxosCommit } from "./paxos-commit.ts";
import { threePhase } from "./three-phase.ts";
import { twoPhase } from "./two-phase.ts";

for (const subject of [twoPhase, threePhase, paxosCommit]) {
  testInvariants(subject, 40);
  testPlantedBugs(subject, { "mixes-ballots": 4, "readers-leave-no-record": 26, "refuses-without-record": 28 });
}
