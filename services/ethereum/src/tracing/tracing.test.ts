import assert from "node:assert/strict";
import { test } from "node:test";

import { alice, call, startNode } from "../clients/node.fixture.ts";
import { word } from "../rpc/format.ts";
import type { Call } from "./calls.ts";
import { ACCOUNTS, runScenario } from "./scenario.fixture.ts";

const { main, library, mortal, heir } = ACCOUNTS;

/** Summarizes a call trace with one line for each frame, showing account names and log topics. */
function outline({ type, from, to, value, error, logs = [], calls = [] }: Call): readonly string[] {
  const name = (address?: string) => Object.entries(ACCOUNTS).find(([, each]) => each === address)?.[0] ?? "other";
  const topics = logs.map(({ topics: [topic], position }) => `log ${Number(topic)} at ${Number(position)}`);
  const line = [type, name(from), name(to), value, error, ...topics].filter(Boolean).join(" ");
  return [line, ...calls.flatMap(outline).map((each) => `  ${each}`)];
}

test("the callTracer has a frame for each call, creation and SELFDESTRUCT, with the logs of the receipt", async (t) => {
  const trace = await runScenario((await startNode(t)).url);
  const calls = async (tracerConfig: object) => outline((await trace({ tracer: "callTracer", tracerConfig })) as Call);
  assert.deepEqual(await calls({ withLog: true }), [
    "CALL other main 0xa log 1 at 0 log 4 at 7",
    "  DELEGATECALL main library 0xa log 2 at 0",
    "  CALLCODE main library 0x0 log 2 at 0",
    "  STATICCALL main reader",
    "    CALL reader other 0x0",
    "  CALL main failing 0x0 execution reverted",
    "    DELEGATECALL failing library 0x0",
    "  CALL main mortal 0x3",
    "    SELFDESTRUCT mortal heir 0x7",
    "  CALL main heir 0xff insufficient balance for transfer",
    "  CREATE2 main other 0x0",
  ]);
  assert.deepEqual(await calls({ onlyTopCall: true }), ["CALL other main 0xa"]);
});

test("the prestateTracer has the accounts before a transaction, or its changes", async (t) => {
  const trace = await runScenario((await startNode(t)).url);
  type Accounts = Record<string, unknown>;
  const state = (tracerConfig: object) => trace({ tracer: "prestateTracer", tracerConfig });
  const before = (await state({ disableCode: true })) as Accounts;
  const storage = { [word(0n)]: word(7n), [word(1n)]: word(0n), [word(2n)]: word(0n) };
  assert.deepEqual(before[main], { balance: "0x0", storage });
  const withCode = (await state({ disableStorage: true })) as Accounts;
  assert.deepEqual(withCode[library], { balance: "0x0", code: "0x600260025fa1" });
  assert.deepEqual(Object.keys(withCode[main]!), ["balance", "code"]);
  const { pre, post } = (await state({ diffMode: true, disableCode: true })) as { pre: Accounts; post: Accounts };
  assert.deepEqual(
    [main, mortal, library].map((account) => [pre[account], post[account]]),
    [
      [
        { balance: "0x0", storage: { [word(0n)]: word(7n) } },
        { balance: "0x7", nonce: 1, storage: { [word(1n)]: word(5n) } },
      ],
      [{ balance: "0x4" }, { balance: "0x0" }],
      [undefined, undefined],
    ],
  );
  assert.deepEqual(post[heir], { balance: "0x7" });
});

test("each option of a trace has its effect or is refused", async (t) => {
  const { url } = await startNode(t);
  const trace = await runScenario(url);
  const shown = async (field: string, options: object) => {
    const { structLogs } = (await trace(options)) as { structLogs: Record<string, unknown>[] };
    return [...new Set(structLogs.map((step) => step[field]?.toString()))].filter(Boolean);
  };
  assert.deepEqual(await shown("returnData", { timeout: "1m30s", tracer: null }), []);
  assert.deepEqual(await shown("returnData", { enableReturnData: true }), ["0x00"]);
  assert.deepEqual(await shown("memory", { disableMemory: true }), []);
  assert.deepEqual(await shown("memory", { disableMemory: false }), [word(0n)]);
  // 102,600 is the cost of a DELEGATECALL to a cold account (2,600) that forwards 100,000 gas.
  assert.ok((await shown("gasCost", {})).includes("102600"));
  const refusals = [
    [{ timeout: "0ms" }, /execution timeout/],
    [{ timeout: 5 }, /invalid timeout/],
    [{ txIndex: 1 }, /"txIndex" is not supported/],
    [{ tracer: "callTracer", tracerConfig: { diffMode: true } }, /"diffMode" is not supported/],
    [{ tracer: "callTracer", tracerConfig: { withLog: "yes" } }, /invalid withLog/],
    [{ tracer: "flatCallTracer" }, /the tracers are/],
  ] as const;
  for (const [options, reason] of refusals) {
    const { error } = await call(url, "debug_traceCall", { from: alice.address, to: main }, "latest", options);
    assert.match(error?.message ?? "", reason);
  }
  assert.match((await call(url, "trace_block", "latest")).error!.message, /trace_block does not exist.*callTracer/);
});
