import { testService } from "@quorate/simulation/testing";

import { subject } from "./subject.ts";

testService(subject, 200, {
  "commits-each-attempt": 43,
  "forgets-refusal": 193,
  "clock-step-drops-keys": 15,
  "sweeps-needed-decision": 4,
  "stops-at-first-error": 2,
  "waits-for-lost-reply": 4,
  "aborts-forgotten": 247,
});
