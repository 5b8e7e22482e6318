import assert from "node:assert/strict";
import { test } from "node:test";

import { fakeCrypto, ProofOfStake, stakeGenesis } from "@quorate/blockchain";
import { Registry } from "@prometheus-io/client";

import { open } from "../execution-client.fixture.ts";
import { MemoryStore } from "../storage/memory-store.ts";
import { ValidatorMonitor, type MonitorOptions } from "./validator-monitor.ts";
import { Schedule } from "./schedule.ts";

test("a validator that was expelled for a double vote stays in the metrics and in the table", async (t) => {
  const genesis = stakeGenesis(fakeCrypto, [{ address: "a", power: 1 }], { timestamp: 0, payload: new Uint8Array() });
  const { rules, state } = new ProofOfStake({ crypto: fakeCrypto, genesis, peers: [] });
  const registry = new Registry();
  const monitor = await ValidatorMonitor.open({
    // The cast is safe because nothing is logged here.
    node: { metrics: { registry } } as MonitorOptions["node"],
    client: await open(),
    store: new MemoryStore(),
    engine: { rules, state: { ...state, expelled: ["b"] }, equivocations: [] },
    genesis,
    schedule: new Schedule({ transitions: [] }),
    digests: () => new Map(),
    onFatal: assert.ifError,
  });
  t.after(() => monitor.close());
  assert.match(await registry.metrics(), /double_voted\{validator="a"\} 0\n.*double_voted\{validator="b"\} 1/);
  assert.deepEqual(Object.keys(monitor.report.turns), ["a", "b"]);
});
