import assert from "node:assert/strict";
import { test } from "node:test";

import { VersionVector } from "@quorate/clocks";

import { FIRST, successor } from "./generation.ts";
import { Pruning } from "./pruning.ts";
import { CausalReplica } from "./causal-replica.ts";

const DAY_MS = 86_400_000;
const CONFIG = {
  name: "a",
  seeds: [],
  wallMs: 0,
  pruneAfterMs: DAY_MS,
  intervalMs: 1000,
  bufferBytes: 1000,
  isDurable: false,
};

/** A replica that has pruned one actor. */
function without(actor: string): CausalReplica {
  const replica = new CausalReplica(CONFIG.bufferBytes);
  replica.prune(successor(FIRST, 1, VersionVector.of([[actor, 1]]), []));
  return replica;
}

/**
 * Simulates two sides of a partition that have pruned each other. Each believes that the other has more running time
 * (weight), by `leadMs`. Returns what each decides to do with the other's state.
 */
function decisions(leadMs: number): readonly string[] {
  const sides = [without("1-a"), without("2-b")];
  return sides.map((side, at) => new Pruning(CONFIG).decide(side, sides[1 - at]!.snapshot(), leadMs)).toSorted();
}

test("one of two equal sides of a partition wins, although each believes that the other has more weight", () => {
  assert.deepEqual(decisions(5000), ["ignore", "rebase"]);
  assert.deepEqual(decisions(-5000), ["ignore", "rebase"]);
});

test("the side with clearly more weight prevails, whatever its id", () => {
  assert.deepEqual(decisions(2 * DAY_MS), ["rebase", "rebase"]);
  assert.deepEqual(decisions(-2 * DAY_MS), ["ignore", "ignore"]);
});

test("only one side gives way, also if the weights differ by about the head start", () => {
  const sides = [without("1-a"), without("2-b")];
  for (let eighths = -16; eighths <= 16; eighths++) {
    const prunings = [new Pruning(CONFIG), new Pruning(CONFIG)];
    prunings[0]!.weight = (eighths * DAY_MS) / 8;
    let found: string[] = [];
    for (let round = 0; round < 20 && !found.includes("rebase"); round++) {
      // Each side overestimates the other's lead, because it hears of its own members' weight late.
      const weights = prunings.map(({ weight }) => weight + 5000);
      found = prunings.map((pruning, at) => pruning.decide(sides[at]!, sides[1 - at]!.snapshot(), weights[1 - at]!));
    }
    assert.deepEqual(found.toSorted(), ["ignore", "rebase"], `a lead of ${eighths}/8 periods`);
  }
});
