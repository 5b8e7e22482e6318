import { testDamagedValues, testService } from "@quorate/simulation/testing";

import { subject } from "./subject.ts";

testService(subject, 20, {
  "only-gateways-revoke": 9,
  "receipt-confirms-later-edits": 10,
  "failed-load-is-empty": 5,
  "unloads-undelivered-changes": 20,
  "new-leader-skips-pending": 2,
});
testDamagedValues(subject, 3);
