import assert from "node:assert/strict";
import { test } from "node:test";

import { createTx } from "@ethereumjs/tx";

import { encodePayload } from "../chain/executor.ts";
import { ExecutionClient } from "../execution-client.ts";
import { addresses, extend, keys, attributes, settings } from "../execution-client.fixture.ts";
import { callMethods } from "../rpc/call-methods.ts";
import { configMethod } from "../rpc/config-method.ts";
import { MemoryStore } from "../storage/memory-store.ts";
import { hashOf } from "./transactions.ts";

/** Osaka begins with block 2. */
const osakaTime = settings.genesis.timestamp + 2;
const prague = { ...settings, hardfork: "prague" } as const;
/** Creation code that counts leading zeros (EIP-7939), which is an invalid instruction before Osaka. */
const CLZ = "0x5f1e";

test("a chain changes to Osaka at its time, and keeps Prague for the blocks before", async () => {
  const store = new MemoryStore();
  const client = await ExecutionClient.open(store, { ...prague, osakaTime });
  const { chain, pool, rules } = client;
  const signed = (from: number, nonce: number, gasLimit: number) => {
    return createTx({ nonce, data: CLZ, gasLimit, gasPrice: 3e9 }, { common: rules }).sign(keys[from]!);
  };
  const large = signed(1, 0, 20e6);
  await pool.add(large);
  const first = await extend(client, chain.genesis, signed(0, 0, 100_000), signed(2, 0, 20e6));
  const second = await extend(client, first, signed(0, 1, 100_000), signed(3, 0, 20e6));
  const outcomes = [first, second].map(({ receipts }) => receipts.map(({ succeeded }) => succeeded));
  assert.deepEqual(outcomes, [[false, false], [true]]);
  assert.equal(rules.hardfork(), "prague");
  await chain.adopt(second.hash);
  assert.match(pool.dropped(hashOf(large))!.message, /osaka does not allow it/);

  for (const [other, verdict] of [
    [{ ...prague, osakaTime }, "valid"],
    [prague, "invalid"],
  ] as const) {
    const { executor } = await ExecutionClient.open(new MemoryStore(), other);
    assert.equal(
      (await executor.execute(encodePayload(first), chain.genesis, attributes(chain.genesis))).type,
      "valid",
    );
    assert.equal((await executor.execute(encodePayload(second), first, attributes(first))).type, verdict);
  }

  const restarted = await ExecutionClient.open(store, { ...prague, osakaTime });
  const node = { client: restarted, send: () => assert.fail(), version: "", peers: () => 0 };
  const methods = { ...callMethods(node), ...configMethod(node) };
  const message = { from: addresses[0]!.toString(), data: CLZ };
  for (const method of [methods["eth_call"]!, methods["eth_estimateGas"]!]) {
    await method([message, "latest"]);
    await assert.rejects(async () => method([message, "0x1"]), /invalid opcode/);
  }
  const old = (await restarted.chain.at(1))!;
  assert.equal(await restarted.replay(old, (vm) => Promise.resolve(vm.common.hardfork())), "prague");
  assert.match(JSON.stringify(methods["eth_config"]!([])), /"activationTime":1000002.*P256VERIFY.*"next":null/);
});
