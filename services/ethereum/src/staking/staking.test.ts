import assert from "node:assert/strict";
import { test } from "node:test";

import type { Address } from "@ethereumjs/util";

import { encodePayload } from "../chain/executor.ts";
import { addresses, extend, genesis, keys, attributes, settings } from "../execution-client.fixture.ts";
import { ExecutionClient } from "../execution-client.ts";
import { Filters } from "../rpc/filters.ts";
import { rpcMethods } from "../rpc/methods.ts";
import { MemoryStore } from "../storage/memory-store.ts";
import { powersIn, stakeIn, stakesIn, withStakes } from "./contract.ts";
import { OwnStake } from "./own-stake.ts";

const ETHER = 10n ** 18n;
const FOUNDER = addresses[0]!.toString();
const CANDIDATE = addresses[1]!;

const chainSettings = { ...settings, genesis: withStakes(genesis, [FOUNDER]) };

/** Starts a chain with one initial validator, and returns helpers to manage a second account's stake. */
async function start() {
  const store = new MemoryStore();
  const client = await ExecutionClient.open(store, chainSettings);
  const { chain, pool } = client;
  // Estimates must see the time of the chain, whose blocks are far in the past.
  client.nextAttributes = () => attributes(chain.head);
  const stake = new OwnStake({ client, send: (tx) => pool.add(tx) }, keys[1]!);
  /** Adds a block with the pool's transactions. */
  const mine = async () => {
    const block = await extend(client, chain.head, ...client.candidates());
    await chain.adopt(block.hash);
    return block;
  };
  const stakeOf = async (address: Address) => {
    const { amount, releasedAt } = await stakeIn(client.stateAfter(chain.head), address.toString());
    return [amount / ETHER, releasedAt];
  };
  return { client, store, stake, mine, stakeOf };
}

test("deposits add up, and a stake stays locked after the exit", async () => {
  const { stake, mine, stakeOf } = await start();
  const address = CANDIDATE.toString();
  await assert.rejects(stake.change("deposit", 999n * ETHER), /at least 1000 ether/);
  await assert.rejects(stake.change("exit"), /no validator/);
  await stake.change("deposit", 1500n * ETHER);
  assert.deepEqual(powersIn(await mine()), [{ address, power: 1500 }]);
  await stake.change("deposit", 500n * ETHER);
  assert.deepEqual(powersIn(await mine()), [{ address, power: 2000 }]);
  await stake.change("exit");
  const exited = await mine();
  assert.deepEqual(powersIn(exited), [{ address, power: 0 }]);
  const releasedAt = exited.block.header.timestamp + 28n * 3600n;
  assert.deepEqual(await stakeOf(CANDIDATE), [2000n, releasedAt]);
  await assert.rejects(stake.change("withdraw"), /still locked/);
  await assert.rejects(stake.change("deposit", 1000n * ETHER), /has exited/);
});

test("a stake is released by time, even if the chain has made few blocks meanwhile", async () => {
  const { client, mine } = await start();
  const { chain, executor, pool } = client;
  const [founder, candidate] = keys.map((key) => new OwnStake({ client, send: (tx) => pool.add(tx) }, key));
  await candidate!.change("deposit", 1000n * ETHER);
  await founder!.change("exit");
  const exited = await mine();
  const timestamp = Number(exited.block.header.timestamp) + 28 * 3600;
  const later = await executor.build(exited, { ...attributes(exited), timestamp }, []);
  await chain.add(later);
  await chain.adopt(later.hash);
  await founder!.change("withdraw");
  const holders = await stakesIn(client.stateAfter(await mine()));
  assert.deepEqual(
    holders.map(({ address }) => address),
    [CANDIDATE.toString()],
  );
});

test("a jailed validator returns by itself, and one that is active, not admitted or has exited does nothing", async () => {
  const { client, stake, mine } = await start();
  const address = CANDIDATE.toString();
  const jailed = { validators: [], admitted: [address] };
  await stake.unjail(jailed);
  assert.equal(client.pool.size, 0);
  await stake.change("deposit", 1000n * ETHER);
  await mine();
  await stake.unjail({ ...jailed, validators: [{ address, power: 1, priority: 0, missed: 0 }] });
  await stake.unjail({ ...jailed, admitted: [] });
  assert.equal(client.pool.size, 0);
  // The second call must send nothing, because the first one's transaction is still in the pool.
  for (let i = 0; i < 2; i++) await stake.unjail(jailed);
  assert.equal(client.pool.size, 1);
  assert.deepEqual(powersIn(await mine()), [{ address, power: 1000 }]);
  await stake.change("exit");
  await mine();
  await stake.unjail(jailed);
  assert.equal(client.pool.size, 0);
});

test("every node burns the stakes of the validators that a block proves guilty", async () => {
  const [proposer, validator] = [await start(), await start()];
  await proposer.stake.change("deposit", 1000n * ETHER);
  const first = await proposer.mine();
  const { chain, executor } = proposer.client;
  const expected = { ...attributes(first), offenders: [CANDIDATE.toString()] };
  const block = await executor.build(first, expected, []);
  await chain.add(block);
  await chain.adopt(block.hash);
  assert.deepEqual(await proposer.stakeOf(CANDIDATE), [0n, 2n ** 256n - 1n]);
  await assert.rejects(proposer.stake.change("deposit", 1000n * ETHER), /was punished/);
  const other = validator.client;
  const parent = other.chain.genesis;
  const known = await other.executor.execute(encodePayload(first), parent, attributes(parent));
  assert.ok(known.type === "valid");
  await other.chain.add(known.block);
  const payload = encodePayload(block);
  for (const offenders of [[], [FOUNDER]]) {
    const judged = { ...expected, offenders };
    assert.equal((await other.executor.execute(payload, first, judged)).type, "invalid");
    assert.equal((await executor.execute(payload, first, judged)).type, "invalid");
  }
  assert.equal((await other.executor.execute(payload, first, expected)).type, "valid");
});

test("a block is traced with the punishments at its start, also after a restart", async () => {
  const { client, store, stake, mine } = await start();
  await stake.change("deposit", 1000n * ETHER);
  const first = await mine();
  // This exit succeeds only if the validator still has its stake when the transaction runs.
  await stake.change("exit");
  const offenders = [CANDIDATE.toString()];
  const candidates = client.candidates();
  const block = await client.executor.build(first, { ...attributes(first), offenders }, candidates);
  assert.deepEqual(
    block.receipts.map(({ succeeded }) => succeeded),
    [false],
  );
  await client.chain.add(block);
  await client.chain.adopt(block.hash);
  const again = await ExecutionClient.open(store, chainSettings);
  const filters = new Filters(again);
  const node = { client: again, version: "", send: () => assert.fail(), peers: () => 0 };
  const traces = await rpcMethods(node, filters)["debug_traceBlockByNumber"]!(["latest"]);
  const [{ result }] = traces as readonly [{ readonly result: { readonly failed: boolean } }];
  assert.ok(result.failed);
  filters.close();
});
