import { testDamagedValues, testService, testSettings } from "@quorate/simulation/testing";

import { subject } from "./subject.ts";

testService(subject, 100, {
  "snapshot-keeps-connections": 103,
  "timeout-keeps-later-writes": 33,
  "read-only-server-is-behind": 3,
});
testDamagedValues(subject, 10);
testSettings(subject, 10, { recipes: 1 });
