import { testDamagedValues, testService, testSettings } from "@quorate/simulation/testing";

import { subject } from "./subject.ts";

testService(subject, 12, {
  "compaction-overtakes-watchers": 24,
  "leases-age-without-leader": 84,
  "serves-before-catching-up": 9,
});
testDamagedValues(subject, 12);
// The command of the guarantees page. In its tenth run, a replica waits for a damaged value in the middle of an entry at
// which the replicas are compared.
testSettings(subject, 12, { damagePermille: 20 });
