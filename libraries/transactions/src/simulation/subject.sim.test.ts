import { testService } from "@quorate/simulation/testing";

import { subject } from "./subject.ts";

testService(subject, 200);
