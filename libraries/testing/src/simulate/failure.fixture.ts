import assert from "node:assert/strict";
import fs from "node:fs";
import path from "node:path";

import { simulate, type SimulateOptions, SimulationFailure, type TestContext } from "@quorate/package/testing";

export type Body = (context: TestContext) => unknown;

/** Runs a simulation that must fail, and removes its trace file. */
export async function failureOf(options: SimulateOptions, body: Body): Promise<SimulationFailure> {
  const error = await simulate(options, body).catch((thrown: unknown) => thrown);
  assert.ok(error instanceof SimulationFailure, `the simulation ended with ${String(error)}`);
  if (error.timelineFile !== undefined) fs.rmSync(path.dirname(error.timelineFile), { recursive: true });
  return error;
}
