/** The suite of ordered logs on virtual logs: one that keeps its engine, and one that switches repeatedly. */

import { test } from "node:test";

import { conformance } from "../conformance/index.ts";
import type { RequestId } from "@quorate/kernel";
import type { LogRequest } from "../log/ordered-log.ts";
import type { Ctx } from "./loglet.ts";
import { VirtualLog } from "./virtual-log.ts";
import { writeMove } from "./move.ts";
import { ENGINE_NAMES, virtualLogs, simulate } from "./harness.fixture.ts";

/** Number of proposals between two engine switches. */
const PROPOSALS_PER_ENGINE = 12;
/** Time between two switches, each of which needs an election. */
const MIN_SWITCH_INTERVAL_MS = 3000;

/** A virtual log that switches engines by itself during a scenario. */
class SwitchingLog extends VirtualLog {
  private proposals = 0;
  private inGeneration = 0;
  private nextSwitchAt = 0;

  override onRequest(ctx: Ctx, id: RequestId, request: LogRequest): void {
    super.onRequest(ctx, id, request);
    if (request.type !== "propose" || this.role !== "leader") return;
    const { number: from, engine } = this.generation;
    if (from !== this.inGeneration) {
      this.inGeneration = from;
      this.nextSwitchAt = ctx.now + MIN_SWITCH_INTERVAL_MS;
    }
    if (++this.proposals < PROPOSALS_PER_ENGINE || ctx.now < this.nextSwitchAt) return;
    this.proposals = 0;
    const to = ENGINE_NAMES[(ENGINE_NAMES.indexOf(engine) + 1) % ENGINE_NAMES.length]!;
    // The replica ignores responses with unknown ids.
    super.onRequest(ctx, -1, { type: "seal", data: writeMove({ from, to }) });
  }
}

/** Scenarios that are skipped while engines switch, because they assert who leads, and a switch changes that. */
const STATIONARY = ["leadership moves to", "a leader that is removed"];

/**
 * This scenario is always skipped. It ends the log for good, but a virtual log only accepts a seal that names the next
 * engine.
 */
const FINAL = "a seal ends the log";

for (const scenario of conformance.filter(({ name }) => !name.startsWith(FINAL))) {
  // Use few seeds, because each engine's own suite already covers every graph of broken links.
  const seeds = Number(process.env["QUORATE_SEEDS"] ?? Math.min(scenario.seeds, 6));
  for (let seed = 1; seed <= seeds; seed++) {
    const first = ENGINE_NAMES[seed % ENGINE_NAMES.length]!;
    test(`a virtual log that keeps ${first}: ${scenario.name} (seed ${seed})`, () => {
      scenario.play(virtualLogs(first), simulate, seed);
    });
    if (STATIONARY.some((title) => scenario.name.startsWith(title))) continue;
    test(`a virtual log that switches engines: ${scenario.name} (seed ${seed})`, () => {
      scenario.play({ ...virtualLogs(first, SwitchingLog), needsLinks: "clique" }, simulate, seed);
    });
  }
}
