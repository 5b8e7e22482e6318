import { testDamagedValues, testService } from "@quorate/simulation/testing";

import { subject } from "./subject.ts";

testService(subject, 12, {
  "compaction-overtakes-watchers": 24,
  "leases-age-without-leader": 84,
  "serves-before-catching-up": 9,
});
testDamagedValues(subject, 12);
