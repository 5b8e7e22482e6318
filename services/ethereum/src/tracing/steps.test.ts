import assert from "node:assert/strict";
import { test } from "node:test";

import type { RunTxResult, VM } from "@ethereumjs/vm";

import { traceSteps } from "./steps.ts";

test("a trace has a limit for the stacks that it shows", () => {
  let step: (event: object) => void = () => {};
  const events = { on: (_name: string, listener: typeof step) => (step = listener) };
  const tracer = traceSteps({ evm: { events } } as unknown as VM, { disableStorage: true });
  const stack = Array.from({ length: 1000 }, () => 0n);
  for (let i = 0; i < 3000; i++) step({ pc: i, opcode: { name: "POP", fee: 2 }, depth: 0, stack });
  const run = { totalGasSpent: 0n, execResult: { returnValue: new Uint8Array(0) } };
  const { structLogs } = tracer.result(run as RunTxResult, 0n) as { structLogs: unknown[] };
  assert.equal(structLogs.length, 2000);
});
