import assert from "node:assert/strict";
import { test } from "node:test";

import { atEnd } from "@quorate/testkit/cleanup";
import { EthereumPeer } from "@quorate/testkit/peers/ethereum";

import { startNode } from "../clients/node.fixture.ts";
import { runScenario } from "./scenario.fixture.ts";

/**
 * Removes the two things that our guide lists as different from anvil's traces: the top frame's gas, and the logs'
 * indexes.
 */
function comparable(trace: unknown): unknown {
  const text = JSON.stringify({ ...(trace as object), gas: undefined });
  return JSON.parse(text, (key, value: unknown) => (key === "index" ? undefined : value));
}

test("the callTracer and the prestateTracer give the traces of anvil", async (t) => {
  const anvil = await EthereumPeer.anvil(["--silent"]);
  atEnd(t, () => anvil.stop());
  const [ours, theirs] = [await runScenario((await startNode(t)).url), await runScenario(anvil.url)];
  for (const options of [
    { tracer: "callTracer", tracerConfig: { withLog: true } },
    { tracer: "prestateTracer" },
    { tracer: "prestateTracer", tracerConfig: { diffMode: true } },
  ]) {
    assert.deepEqual(comparable(await ours(options)), comparable(await theirs(options)));
  }
  // Ours is the transaction's limit. anvil 1.7.1 subtracts the intrinsic gas, so its `gasUsed` can exceed its `gas`.
  assert.equal(Object(await ours({ tracer: "callTracer" })).gas, "0xf4240");
});
