import assert from "node:assert/strict";
import { test } from "node:test";

import type { RunTxResult, VM } from "@ethereumjs/vm";

import { traceSteps } from "./steps.ts";

/** Traces 3,000 instructions with a stack of 1,000 words each. */
function traced(limit?: number): readonly unknown[] {
  let step: (event: object) => void = () => {};
  const events = { on: (_name: string, listener: typeof step) => (step = listener) };
  const tracer = traceSteps({ evm: { events } } as unknown as VM, { disableStorage: true, limit });
  const stack = Array.from({ length: 1000 }, () => 0n);
  for (let i = 0; i < 3000; i++) step({ pc: i, opcode: { name: "POP", fee: 2 }, depth: 0, stack });
  const run = { totalGasSpent: 0n, execResult: { returnValue: new Uint8Array(0) } };
  const { structLogs } = tracer.result(run as RunTxResult, 0n) as { structLogs: unknown[] };
  return structLogs;
}

test("a trace that would fill the memory is an error, which names a limit that works", () => {
  assert.throws(() => traced(), /too large after 2000 instructions/);
  assert.equal(traced(2000).length, 2000);
});
