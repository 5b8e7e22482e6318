import { testDamagedValues, testService, testSettings } from "@quorate/simulation/testing";

import { subject } from "./subject.ts";

testService(subject, 12, {
  "compaction-overtakes-watchers": 24,
  "leases-age-without-leader": 84,
  "serves-before-catching-up": 9,
});
testDamagedValues(subject, 12);
// docs/guarantees.md tells readers to simulate with this setting. With seed 10, a replica pauses in the middle of a log
// entry to fetch a damaged value, and the checker must not mistake its half-applied state for a divergence.
testSettings(subject, 12, { damagePermille: 20 });
