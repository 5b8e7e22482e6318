import { testInvariants, testPlantedBugs } from "../trials.fixture.ts";
import { admission } from "./subject.ts";

testInvariants(admission, 100);

// These seeds find their bugs in few steps.
testPlantedBugs(admission, {
  "sole-founder-founds-again": 2,
  "majority-founds-again": 8,
  "founds-without-agreement": 1,
  "id-from-names": 1,
  "joins-any-cluster": 1,
  "votes-before-entered": 1,
  "abstainer-draws-ids": 2,
  "believes-without-challenge": 1,
  "ignores-positions": 3,
  "never-abstains": 2,
  "believes-any-witness": 1,
  "ignores-new-members": 91,
  "accepts-anybody": 1,
  "begins-with-founders": 5,
  "begins-without-agreement": 11,
  "second-cluster-goes-on": 1,
  "older-cluster-yields": 3,
  "leader-replaces-alone": 4,
  "sets-aside-on-one-word": 1,
  "keeps-all-sightings": 1,
  "founds-with-any-state": 23,
  "joins-with-any-state": 1,
  "stays-with-first-offer": 35,
  "waits-for-learners": 33,
  "restored-cluster-yields": 1,
  "ignores-successor": 1,
  "resumes-without-voter": 1,
  "resumes-from-shortest-log": 20,
  "resumes-with-majority": 7,
  "resumes-on-own-word": 38,
  "resumes-unasked": 2,
});
