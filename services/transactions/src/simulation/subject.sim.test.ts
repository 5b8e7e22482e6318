import { testService } from "@quorate/simulation/testing";

import { subject } from "./subject.ts";

testService(subject, 200, {
  "commits-each-attempt": 5,
  "rolls-back-before-abort": 12,
  "forgets-refusal": 17,
  "clock-step-drops-keys": 15,
  "stops-at-first-error": 2,
  "waits-for-lost-reply": 4,
});
