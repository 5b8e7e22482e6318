import { testDamagedValues, testService } from "@quorate/simulation/testing";

import { subject } from "./subject.ts";

testService(subject, 20, { "only-gateways-revoke": 9, "receipt-confirms-later-edits": 5 });
testDamagedValues(subject, 3);
