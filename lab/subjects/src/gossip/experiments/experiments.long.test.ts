import assert from "node:assert/strict";
import { test } from "node:test";

import { measureDelivery, measureStorm } from "./delivery.ts";
import { measureDetection, measureLifeguard, VARIANTS } from "./lifeguard.ts";
import { detectionReport, scaleReport } from "./report.ts";
import { measureScale } from "./scale.ts";

test("broadcasts reach all nodes within the bound of push gossip, at constant load and without false positives", () => {
  const [small, large] = [20, 200].map((nodes) => measureScale({ nodes, seed: 1, lossPermille: 0 }));
  for (const result of [small!, large!]) {
    assert.ok(result.roundsAll <= result.roundsBound + 1, `${result.roundsAll} rounds`);
    assert.equal(result.missed, 0);
    assert.equal(result.falsePositives, 0);
    assert.ok(result.suspectFirstMs < 4000);
    assert.ok(result.detectFirstMs >= result.suspicionMinMs);
  }
  assert.ok(large!.idlePackets / small!.idlePackets < 1.05);
  assert.ok(large!.idleBytes / small!.idleBytes < 1.1);
});

test("slow members cause many false positives in SWIM and few with Lifeguard", () => {
  const run = { nodes: 64, slow: 12, slowMs: 16_384, fastMs: 16, seed: 1 };
  const of = (name: string) =>
    measureLifeguard(
      VARIANTS.find((variant) => variant.name === name)!,
      run,
    );
  const [swim, lifeguard] = [of("SWIM"), of("Lifeguard")];
  assert.ok(swim.falsePositives >= 50, `${swim.falsePositives}`);
  assert.ok(lifeguard.falsePositives * 50 <= swim.falsePositives);
});

test("a lower alpha detects crashes earlier", () => {
  const last = (suspicionMult: number) => measureDetection({ suspicionMult }, 16, 5).last;
  assert.ok(last(3) < last(5));
});

test("all nodes deliver each event once, also with packet loss", () => {
  for (const lossPermille of [0, 100]) {
    const result = measureDelivery({ nodes: 9, events: 20, lossPermille, seed: 1 });
    assert.equal(result.deliveries, 180);
    assert.equal(result.missedForGood, 0);
    assert.equal(result.twice, 0);
    if (lossPermille === 0) assert.equal(result.missed, 0);
  }
});

test("nodes that join at the same time all learn of each other", () => {
  const { unknownAfter } = measureStorm({ nodes: 40, seed: 1, repairByPing: true });
  assert.equal(unknownAfter.at(-1)?.[1], 0);
});

test("reports are tables in Markdown, and the chart is SVG with a line for each series", () => {
  const { table, svg } = scaleReport({ nodes: [5, 10], seed: 1, lossPermille: 0 });
  const rows = table.trim().split("\n");
  assert.equal(rows.length, 4);
  assert.equal(new Set(rows.map((row) => row.length)).size, 1, "columns line up");
  assert.ok(svg!.startsWith("<svg ") && svg!.endsWith("</svg>\n"));
  for (const name of ["half of the nodes", "first suspicion", "idle"]) assert.ok(svg!.includes(`>${name}<`));
  assert.ok(!/NaN|Infinity/.test(svg!));
  assert.match(detectionReport([5], 2).table, /^\| nodes/);
});
