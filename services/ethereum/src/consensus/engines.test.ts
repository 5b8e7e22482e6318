import assert from "node:assert/strict";
import { test } from "node:test";

import { genesis, settings } from "../execution-client.fixture.ts";
import { ExecutionClient } from "../execution-client.ts";
import { stakesIn, withStakes } from "../staking/contract.ts";
import { MemoryStore } from "../storage/memory-store.ts";
import { createEngine } from "./engines.ts";
import { paceAt, paceOf } from "./pace.ts";

test("under proof of stake, the first validators have the power of their stakes", async () => {
  const validators = ["1", "2", "3"].map((digit) => `0x${digit.repeat(40)}`);
  const first = { timestamp: 0, payload: new Uint8Array() };
  const { engine } = createEngine({ kind: "proof-of-stake", validators, signer: undefined, first });
  const client = await ExecutionClient.open(new MemoryStore(), {
    ...settings,
    genesis: withStakes(genesis, validators),
  });
  const stakes = await stakesIn(client.stateAfter(client.chain.head));
  assert.deepEqual(
    engine.validators,
    stakes.map(({ address, amount }) => ({ address, power: Number(amount / 10n ** 18n) })),
  );
});

test("a proposer's time is the timeout for a proposal, or without one the block period, but at least 3 s", () => {
  const later = [{ block: 5, requestTimeoutSeconds: 9 }];
  const paces = [
    ...[4, 5].map((height) => paceAt("bft", { blockPeriodSeconds: 7 }, later, height)),
    ...[1, 7].map((blockPeriodSeconds) => paceOf("proof-of-authority", { blockPeriodSeconds })),
  ];
  assert.deepEqual(
    paces.map(({ proposeMs }) => proposeMs),
    [3000, 9000, 3000, 7000],
  );
});
