import { test } from "node:test";

import { PROCESS_FAULTS } from "./faults.ts";
import { soak } from "./soak.ts";

test("all services keep their guarantees during one round of short faults", async (t) => {
  const print = (line: string): void => t.diagnostic(line);
  print(await soak({ durationMs: 0, faults: Object.keys(PROCESS_FAULTS), scale: 0.05, print }));
});
