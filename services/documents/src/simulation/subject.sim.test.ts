import { testDamagedValues, testService } from "@quorate/simulation/testing";

import { subject } from "./subject.ts";

testService(subject, 20);
testDamagedValues(subject, 10);
