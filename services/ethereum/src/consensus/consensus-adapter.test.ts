import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { type Block, type EngineRequest, ForeignChain } from "@quorate/blockchain";
import { until, within } from "@quorate/testkit/wait";

import { addresses, genesis, settings, transfer } from "../execution-client.fixture.ts";
import { ExecutionClient } from "../execution-client.ts";
import { MemoryStore } from "../storage/memory-store.ts";
import { checkGenesis, ConsensusAdapter } from "./consensus-adapter.ts";
import { storedBlock } from "./engine-blocks.ts";

/** Starts a `ConsensusAdapter` for which the test plays the consensus engine. */
async function start(t: TestContext) {
  const store = new MemoryStore();
  const client = await ExecutionClient.open(store, settings);
  const asked: EngineRequest[] = [];
  let wake = (): void => {};
  const adapter = new ConsensusAdapter({
    execution: Promise.resolve({ client, store }),
    genesis: "first",
    ask: (request) => {
      asked.push(request);
      wake();
    },
    mine: () => wake(),
    limitMs: () => Infinity,
    validators: () => [],
    onInvalid: (_hash, reason) => assert.fail(reason),
    onFatal: (error) => assert.fail(String(error)),
  });
  t.after(() => adapter.close());
  /** Passes an engine output to the adapter, and waits for the adapter's reaction. */
  const output = async (sent: Parameters<ConsensusAdapter["onOutput"]>[0]): Promise<void> => {
    const reaction = new Promise<void>((resolve) => (wake = resolve));
    adapter.onOutput(sent);
    await reaction;
  };
  return { client, store, asked, output, adapter };
}

test("a block that this node has built is written once, and ties the store to its genesis block", async (t) => {
  const { client, store, asked, output, adapter } = await start(t);
  await client.pool.add(transfer(0, 0, addresses[1]!));
  const written = t.mock.method(store, "write");
  const place = { parent: "first", height: 1, timestamp: genesis.timestamp + 1, proposer: addresses[2]!.toString() };
  await output({ type: "build", ...place, offenders: [] });
  const [built] = asked;
  assert.ok(built?.type === "built");
  assert.equal(written.mock.callCount(), 0);
  const rest = { payloadHash: "", stateHash: "", proof: { round: 0, signatures: [] } };
  const seal = { type: "work", bits: 0, nonce: 0 } as const;
  const block: Block = { ...place, ...rest, seal, payload: built.payload };
  const executed = t.mock.method(client.chain, "get");
  await output({ type: "validate", hash: "second", block, offenders: [] });
  assert.deepEqual(asked[1], { type: "verdict", hash: "second", isValid: true, updates: [] });
  assert.deepEqual([written.mock.callCount(), executed.mock.callCount()], [1, 0]);
  const adopted = new Promise((resolve) => client.chain.onHead(resolve));
  const [first, second] = [
    { hash: "first", height: 0 },
    { hash: "second", height: 1 },
  ] as const;
  adapter.onOutput({ type: "head", head: second, finalized: first, removed: [], added: ["second"] });
  await adopted;
  await checkGenesis(store, "first");
  await assert.rejects(checkGenesis(store, "another"), ForeignChain);
});

test("the engine's time limit applies to the execution of a proposal", async (t) => {
  const { client, asked, output } = await start(t);
  const execute = t.mock.method(client.executor, "execute", () => Promise.resolve({ type: "late" } as const));
  const place = { parent: "first", height: 1, timestamp: genesis.timestamp + 1, proposer: addresses[2]!.toString() };
  const rest = { payloadHash: "", stateHash: "", proof: { round: 0, signatures: [] }, payload: new Uint8Array() };
  const block: Block = { ...place, ...rest, seal: { type: "work", bits: 0, nonce: 0 } };
  await output({ type: "validate", hash: "second", block, offenders: [], limitMs: 3000 });
  assert.equal(execute.mock.calls[0]!.arguments[3], 3000);
  assert.deepEqual(asked, [{ type: "late", hash: "second" }]);
});

test("a slow read of old blocks for another node does not delay the next block", async (t) => {
  const { store, asked, output, adapter } = await start(t);
  let endRead = (): void => {};
  const slow = new Promise<undefined>((resolve) => (endRead = () => resolve(undefined)));
  const get = t.mock.method(store, "get", () => slow, { times: 1 });
  adapter.onOutput({ type: "read", to: "unknown:1", from: 1, count: 1, bytes: 1 });
  await until("the read has begun", () => get.mock.callCount() === 1);
  const place = { parent: "first", height: 1, timestamp: genesis.timestamp + 1, proposer: addresses[2]!.toString() };
  await within("the block is built", output({ type: "build", ...place, offenders: [] })).finally(endRead);
  assert.equal(asked[0]?.type, "built");
});

test("each decided block is stored with its signatures, also if the heads arrive late", async (t) => {
  const { asked, output, adapter } = await start(t);
  const signatures = [{ signer: "a", signature: "b" }];
  const hashes = ["first", "second", "third"] as const;
  for (const height of [1, 2]) {
    const place = {
      parent: hashes[height - 1]!,
      height,
      timestamp: genesis.timestamp + height,
      proposer: addresses[2]!.toString(),
    };
    await output({ type: "build", ...place, offenders: [] });
    const built = asked.at(-1);
    assert.ok(built?.type === "built");
    const seal = { type: "work", bits: 0, nonce: 0 } as const;
    const rest = { payloadHash: "", stateHash: "", seal, payload: built.payload };
    // The engine has each block validated twice: first as a proposal, and then with the signatures that decided it.
    for (const signed of [[], signatures]) {
      const block: Block = { ...place, ...rest, proof: { round: 0, signatures: signed } };
      await output({ type: "validate", hash: hashes[height]!, block, offenders: [] });
    }
  }
  const finalized = { hash: "first", height: 0 };
  for (const height of [1, 2]) {
    const hash = hashes[height]!;
    adapter.onOutput({ type: "head", head: { hash, height }, finalized, removed: [], added: [hash] });
  }
  // The engine asks to read only the blocks that the adapter has reported as archived.
  const head = { hash: "third", height: 2 };
  await output({ type: "head", head, finalized: head, removed: [], added: [] });
  await output({ type: "read", to: "n2", from: 1, count: 2, bytes: 1 << 20 });
  const answer = asked.at(-1);
  assert.ok(answer?.type === "blocks");
  assert.deepEqual(
    answer.blocks.map(({ proof }) => proof.signatures),
    [signatures, signatures],
  );
});

test("a block keeps its signatures if it was proposed twice, and another one after it", async (t) => {
  const { store, asked, output } = await start(t);
  const validate = async (i: number, signatures: Block["proof"]["signatures"] = []): Promise<void> => {
    const place = { parent: "first", height: 1, timestamp: genesis.timestamp + 1, proposer: addresses[i]!.toString() };
    await output({ type: "build", ...place, offenders: [] });
    const built = asked.at(-1);
    assert.ok(built?.type === "built");
    const rest = { payloadHash: "", stateHash: "", payload: built.payload, proof: { round: 0, signatures } };
    const block: Block = { ...place, ...rest, seal: { type: "work", bits: 0, nonce: 0 } };
    await output({ type: "validate", hash: `by ${i}`, block, offenders: [] });
  };
  for (const i of [1, 1, 2]) await validate(i);
  await validate(1, [{ signer: "a", signature: "b" }]);
  const head = { hash: "by 1", height: 1 };
  await output({ type: "head", head, finalized: head, removed: [], added: [head.hash] });
  assert.equal((await storedBlock(store, 1))?.proof.signatures.length, 1);
});

test("a miner continues with a payload that has new transactions", async (t) => {
  // Replace only `setTimeout`. Node's mock timers would also replace `clearTimeout`, which `fetch` needs to cancel the
  // timers left by earlier tests in this process.
  const refreshes: (() => void)[] = [];
  const real = setTimeout;
  t.mock.method(globalThis, "setTimeout", (...args: Parameters<typeof real>) => {
    if (args[1] !== 500) return real(...args);
    refreshes.push(args[0]);
    return real(() => {}, 0);
  });
  const { client, asked, output } = await start(t);
  await output({ type: "mine", header: "first", target: 1n });
  await new Promise((resolve) => setImmediate(resolve));
  for (const from of [0, 1]) await client.pool.add(transfer(from, 0, addresses[2]!));
  assert.deepEqual(asked, []);
  for (const refresh of refreshes) refresh();
  assert.deepEqual(asked, [{ type: "propose" }]);
});

test("the lag is the age of the block that is being executed, and ends when no further block has come for a while", async (t) => {
  const { client, output, adapter } = await start(t);
  let nowMs = 0;
  t.mock.method(performance, "now", () => nowMs);
  const lagS = () => adapter.lagS(1000 * (genesis.timestamp + 105) + nowMs);
  const rest = { payloadHash: "", stateHash: "", proof: { round: 0, signatures: [] }, payload: new Uint8Array() };
  const lags = [lagS()];
  // Each execution takes 20 s.
  t.mock.method(client.executor, "execute", async () => {
    nowMs += 20_000;
    lags.push(lagS());
    return { type: "late" } as const;
  });
  const validate = async (timestamp: number): Promise<void> => {
    const place = { parent: "first", height: 1, timestamp, proposer: addresses[2]!.toString() };
    const block: Block = { ...place, ...rest, seal: { type: "work", bits: 0, nonce: 0 } };
    await output({ type: "validate", hash: "second", block, offenders: [] });
    await adapter.atHead(() => {});
  };
  await validate(genesis.timestamp);
  for (const restMs of [4000, 2000]) {
    nowMs += restMs;
    lags.push(lagS());
  }
  await validate(genesis.timestamp + 150);
  // That may have been this node's own block on an old head, so it must not hide the age of the blocks that follow.
  await validate(genesis.timestamp);
  assert.deepEqual(lags, [0, 125, 125, 0, 1, 171]);
});
