import assert from "node:assert/strict";
import { test } from "node:test";

import { progressOn } from "./progress.ts";

test("progress is shown every three seconds, with the total if it is known", () => {
  const lines: string[] = [];
  let nowMs = 0;
  const report = progressOn({ warn: (line) => lines.push(line) }, () => nowMs);
  for (; nowMs < 4000; nowMs += 1000) report("received", nowMs * 1e5);
  for (; nowMs < 8000; nowMs += 1000) report("checked", nowMs * 1e4, 4e8);
  assert.deepEqual(lines, ["received 300 MB", "checked 60 of 400 MB"]);
});
