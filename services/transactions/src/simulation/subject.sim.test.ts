import { testService } from "@quorate/simulation/testing";

import { subject } from "./subject.ts";

testService(subject, 200, {
  "commits-each-attempt": 11,
  "rolls-back-before-abort": 16,
  "forgets-refusal": 188,
  "clock-step-drops-keys": 15,
  "stops-at-first-error": 2,
  "waits-for-lost-reply": 4,
  "sweeps-needed-decision": 3,
  "adds-timeouts": 2,
  "follows-visible-commit": 2,
  "aborts-forgotten": 6,
  "waits-for-deadline": 2,
});
