import assert from "node:assert/strict";
import { test } from "node:test";

import { concat, encodeAbiParameters, type Hex, parseAbiParameters, toFunctionSelector } from "viem";

import { alice, bob, call, startNode } from "../clients/node.fixture.ts";
import { viemClient } from "../clients/viem.fixture.ts";

const to = `0x${"c0".repeat(20)}` as const;
/** A contract that forwards its input to the console address with STATICCALL, and then reverts if it was sent ether. */
const FORWARDER = "0x365f5f375f5f365f6a636f6e736f6c652e6c6f675afa34601b57005b5f5ffd";

function logCall(types: string, ...values: readonly unknown[]): Hex {
  const selector = toFunctionSelector(`log(${types})`);
  return concat([selector, encodeAbiParameters(parseAbiParameters(types), values)]);
}

test("console.log prints its arguments once for a call, a transaction or a failed estimate", async (t) => {
  const lines: string[] = [];
  const { url } = await startNode(t, { onLog: (line) => lines.push(line) });
  const client = viemClient(url);
  await client.setCode({ address: to, bytecode: FORWARDER });
  const cases: readonly (readonly [Hex, string])[] = [
    [logCall("string", "grüß 100%"), "grüß 100%"],
    [
      logCall("string,uint256,address,bool", "%d%% for %s", 2n ** 70n, bob.address, true),
      `${2n ** 70n}% for ${bob.address} true`,
    ],
    [logCall("string,int256", "debt", -3n), "debt -3"],
    [logCall("bytes", "0x0102"), "0x0102"],
    [logCall("bytes2", "0x0a00"), "0x0a00"],
    // The selector of `log(uint)`.
    [`0xf5b1bba9${"7".padStart(64, "0")}`, "7"],
  ];
  for (const [data, line] of cases) {
    await client.call({ to, data });
    assert.deepEqual(lines.splice(0), [line]);
  }
  const data = logCall("string", "once");
  const hash = await client.sendTransaction({ to, data });
  await call(url, "debug_traceTransaction", hash);
  assert.deepEqual(lines.splice(0), ["once"]);
  await assert.rejects(client.estimateGas({ account: alice.address, to, data, value: 1n, prepare: false }));
  assert.deepEqual(lines.splice(0), ["once"]);
  await client.setLoggingEnabled(false);
  await client.call({ to, data });
  assert.deepEqual(lines, []);
});
