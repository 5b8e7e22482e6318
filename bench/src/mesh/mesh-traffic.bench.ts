/**
 * Uses the simulator to count the bytes that a mesh member sends, without TLS overhead. It measures the traffic for one
 * change in meshes of 30 and 1,000 members, and the idle traffic with little and with much data. Every member has made
 * a write beforehand.
 *
 * This takes a few minutes. `--quick` uses 200 members instead of 1,000.
 *
 *     npm run bench -w bench -- mesh-traffic
 */

import { MeshCrowd } from "@quorate/specs/mesh";

import { report } from "../report.ts";

const CHANGES = 30;
/**
 * Time between changes. It is long enough for a change to spread, and for members to compare digests, before the next
 * change.
 */
const GAP_MS = 2000;
const IDLE_MS = 120_000;

function settled(size: number, elements: number): MeshCrowd {
  const crowd = new MeshCrowd(size);
  crowd.runUntil("all have joined", ({ members }) => members.size === size);
  for (let i = 0; i < elements; i++) {
    crowd.add(crowd.nodes[i % size]!, `element ${i}`);
    if (i < size) crowd.simulation.runFor(20);
  }
  crowd.simulation.runFor(20_000);
  return crowd;
}

/**
 * Sums the bytes sent, except for SWIM's. SWIM carries no changes, and its occasional exchanges of the whole member
 * list would only add noise.
 */
function withoutSwim(sent: ReadonlyMap<string, number>): number {
  return [...sent].reduce((sum, [type, bytes]) => sum + (type === "swim" ? 0 : bytes), 0);
}

function perChange(size: number): number {
  const crowd = settled(size, size);
  const idle = crowd.measure(() => crowd.simulation.runFor(CHANGES * GAP_MS));
  const busy = crowd.measure(() => {
    for (let i = 0; i < CHANGES; i++) {
      crowd.add(crowd.nodes[(7 * i) % size]!, `new ${i}`);
      crowd.simulation.runFor(GAP_MS);
    }
  });
  const elements = size + CHANGES;
  crowd.runUntil("all have the changes", (member) => crowd.elementsAt(member) === elements);
  return (withoutSwim(busy) - withoutSwim(idle)) / CHANGES;
}

function perIdleSecond(elements: number): number {
  const crowd = settled(30, elements);
  const sent = crowd.measure(() => crowd.simulation.runFor(IDLE_MS));
  return ([...sent.values()].reduce((sum, bytes) => sum + bytes, 0) * 1000) / IDLE_MS;
}

function compare(title: string, column: string, sizes: readonly number[], measure: (size: number) => number): void {
  const bytes = sizes.map((size) => measure(size));
  const rows = sizes.map((size, i) => ({
    [column]: size,
    bytes: Math.round(bytes[i]!),
    ratio: (bytes[i]! / bytes[0]!).toFixed(2),
  }));
  report(title, rows);
}

const large = process.argv.includes("--quick") ? 200 : 1000;
compare("Bytes per member for one change (target: a ratio of at most 2)", "members", [30, large], perChange);
compare(
  "Bytes per idle member and second, of 30 members (target: a ratio of 1)",
  "elements",
  [30, 30_000],
  perIdleSecond,
);
