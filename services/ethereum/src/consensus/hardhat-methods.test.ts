import assert from "node:assert/strict";
import { test } from "node:test";

import { addresses, extend, attributes, settings } from "../execution-client.fixture.ts";
import { ExecutionClient } from "../execution-client.ts";
import { MemoryStore } from "../storage/memory-store.ts";
import { hardhatMethods } from "./hardhat-methods.ts";

async function start(chainId: number = 31_337) {
  const client = await ExecutionClient.open(new MemoryStore(), { ...settings, chainId });
  const methods = hardhatMethods({ client, version: "", send: () => assert.fail(), peers: () => 0 });
  const instanceId = async () => {
    return ((await methods["hardhat_metadata"]!([])) as { instanceId: string }).instanceId;
  };
  return { client, methods, instanceId };
}

test("the instance id stays while a chain grows, and differs for a new chain with the same settings", async () => {
  const ids = [];
  for (const timestamp of [2_000_000, 3_000_000]) {
    const { client, instanceId } = await start();
    const { chain, executor } = client;
    await assert.rejects(instanceId(), /no block after the genesis/);
    const first = await executor.build(chain.head, { ...attributes(chain.head), timestamp }, []);
    await chain.add(first);
    await chain.adopt(first.hash);
    ids.push(await instanceId());
    await chain.adopt((await extend(client, first)).hash);
    assert.equal(await instanceId(), ids.at(-1));
  }
  assert.notEqual(ids[0], ids[1]);
});

test("hardhat_setBalance succeeds only if it changes nothing", async () => {
  const { methods } = await start();
  const set = async (wei: bigint) => {
    return methods["hardhat_setBalance"]!([String(addresses[0]), `0x${wei.toString(16)}`]);
  };
  assert.equal(await set(10n ** 22n), true);
  await assert.rejects(set(1n), /cannot change a balance on a chain with validators/);
});

test("a chain with another id has no methods of Hardhat", async () => {
  assert.deepEqual((await start(4242)).methods, {});
});
