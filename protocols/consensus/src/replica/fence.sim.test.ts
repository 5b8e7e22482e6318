/** A cluster that continues from older data begins with a fence (replica-S35). */

import assert from "node:assert/strict";
import { test } from "node:test";

import { Random } from "@quorate/kernel";

import { ENGINE_NAMES, SimulatedGroup } from "../simulated-group.fixture.ts";
import { fencedToken, fenceOf } from "./fence.ts";
import { Journal } from "./journal.ts";

const SEEDS = Number(process.env["QUORATE_SEEDS"] ?? 30);
const SINCE_MS = Date.UTC(2027, 0, 1);
/** Half a million for each second of 2026. */
const FENCE = "fence 15768000000000";

class FencedJournal extends Journal {
  /** The floors for which a command was asked. */
  readonly floors: number[] = [];

  fenceCommand(floor: number): Uint8Array {
    this.floors.push(floor);
    return new TextEncoder().encode(`fence ${floor}`);
  }
}

const OPTIONS = {
  createJournal: () => new FencedJournal(),
  continuation: { clusterId: "c", sinceMs: SINCE_MS },
  settleMs: 0,
};

for (const engine of ENGINE_NAMES) {
  test(`on ${engine}, the fence is executed once, before every write and read, in ${SEEDS} runs with crashes`, () => {
    for (let seed = 1; seed <= SEEDS; seed++) {
      const group = new SimulatedGroup(engine, { ...OPTIONS, seed });
      const { simulation, nodes } = group;
      const random = new Random(seed);
      const check = (journal: readonly string[]): void => {
        assert.deepEqual([journal[0], journal.lastIndexOf(FENCE)], [FENCE, 0], `seed ${seed}`);
      };
      for (let round = 0; round < 12; round++) {
        for (const node of nodes) {
          for (const level of ["local", "linearizable"] as const) group.read(node, level, check);
          group.write(node);
        }
        simulation.runFor(random.below(600));
        const victim = nodes[random.below(nodes.length)]!;
        simulation.crash(victim);
        simulation.start(victim);
      }
      const writes = nodes.map((node) => group.write(node));
      simulation.runFor(20_000);
      const reads = nodes.map((node) => group.read(node, "local", check));
      simulation.runFor(1000);
      assert.ok(writes.every(({ isExecuted }) => isExecuted) && reads.every(({ length }) => length), `seed ${seed}`);
    }
  });

  test(`on ${engine}, members that know of a fence serve nobody under a leader that does not propose it`, () => {
    let isFenced = false;
    const createJournal = (): Journal => (isFenced ? new FencedJournal() : new Journal());
    const group = new SimulatedGroup(engine, { continuation: OPTIONS.continuation, createJournal });
    const { simulation, leader } = group;
    const follower = group.nodes.find((node) => node !== leader)!;
    isFenced = true;
    simulation.crash(follower);
    simulation.start(follower);
    const [write, read] = [group.write(follower), group.read(follower, "local")];
    simulation.runFor(5000);
    assert.deepEqual([write.isExecuted, read.length, group.at(follower).hasCaughtUp], [false, undefined, false]);
  });
}

test("the floor grows with the time of day, and a clock that cannot be right gives none", () => {
  const journal = new FencedJournal();
  const times = [SINCE_MS, SINCE_MS + 1000, Date.UTC(2089, 0), Date.UTC(2090, 0), 0];
  for (const sinceMs of times) fenceOf(journal, { clusterId: "c", sinceMs });
  assert.deepEqual(journal.floors, [15_768_000_000_000, 15_768_000_500_000, 994_075_200_000_000, 0, 0]);
});

test("tokens continue at the floor, or a billion higher if they have reached it", () => {
  assert.deepEqual([fencedToken(23, 24), fencedToken(23, 23), fencedToken(23, 0)], [24, 1e9 + 23, 1e9 + 23]);
});
