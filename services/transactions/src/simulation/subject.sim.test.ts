import { testService } from "@quorate/simulation/testing";

import { subject } from "./subject.ts";

testService(subject, 200, {
  "commits-each-attempt": 19,
  "forgets-refusal": 57,
  "clock-step-drops-keys": 4,
  "sweeps-needed-decision": 2,
  "stops-at-first-error": 2,
  "waits-for-lost-reply": 4,
  "aborts-forgotten": 66,
});
