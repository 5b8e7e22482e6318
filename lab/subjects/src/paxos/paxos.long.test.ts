import type { Subject } from "@quorate/lab";

import { testLog } from "../log/trials.fixture.ts";
import { paxos } from "./subject.ts";

const subject: Subject = paxos;

const examSeeds = {
  "leads-after-a-nack": 335,
  "lease-kept-in-transfer": 366,
  "restart-forgets-the-leader": 138,
  "first-report-wins": 14,
  "promises-before-durable": 108,
  "forgets-its-promise": 14,
  "merges-reports-at-the-wrong-slot": 24,
  "last-report-wins": 19,
  "reports-chosen-values-only": 15,
};

testLog("Multi-Paxos", subject, "paxos", { examSeeds });
