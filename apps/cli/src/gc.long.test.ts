import assert from "node:assert/strict";
import { execFileSync, spawnSync } from "node:child_process";
import { test } from "node:test";

/**
 * Runs a process that keeps allocating objects that survive a while, and returns its young generation's largest size.
 */
function peakYoungMegabytes(setUp: string): number {
  const program = `
    import { setImmediate } from "node:timers/promises";
    import { getHeapSpaceStatistics } from "node:v8";
    import { limitYoungGeneration } from "${new URL("gc.js", import.meta.url).href}";
    ${setUp}
    const survivors = [];
    let peak = 0;
    for (let turn = 0; turn < 5000; turn++) {
      for (let i = 0; i < 2000; i++) survivors[(turn * 2000 + i) % 1_000_000] = { turn };
      await setImmediate();
      peak = Math.max(peak, getHeapSpaceStatistics().find((space) => space.space_name === "new_space").space_size);
    }
    console.log(String(peak >> 20));`;
  // With pretenuring, V8 may learn that these objects survive, and allocate them directly in the old generation.
  const flags = ["--no-allocation-site-pretenuring", "--input-type=module"];
  return Number(execFileSync(process.execPath, [...flags, "--eval", program], { encoding: "utf8" }));
}

// The limit depends on a flag of V8, which a new version of Node may ignore.
test("the young generation stays small under a load that otherwise makes it grow", () => {
  const [usual, limited] = [peakYoungMegabytes(""), peakYoungMegabytes("limitYoungGeneration();")];
  assert.ok(limited < usual / 2, `it grew to ${limited} MB with the limit, and to ${usual} MB without`);
});

test("V8 knows the flag that sets the heap's growth", () => {
  const program = `(await import("${new URL("gc.js", import.meta.url).href}")).collectSooner();`;
  // V8 only prints a line about an unknown flag, and goes on.
  const { status, stderr } = spawnSync(process.execPath, ["--input-type=module", "--eval", program]);
  assert.deepEqual([status, String(stderr)], [0, ""]);
});
