import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { type Block, blockCodec, hashOf } from "@quorate/blockchain";
import { decode, encode } from "@quorate/kernel";
import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";
import { until } from "@quorate/testkit/wait";
import { createTx } from "@ethereumjs/tx";
import { type Address, bytesToHex, setLengthLeft } from "@ethereumjs/util";

import { SkippedBlock } from "../chain/chain.ts";
import { encodeExecuted } from "../chain/executed-block.ts";
import { Executor } from "../chain/executor.ts";
import { checkpointing, storedBlock } from "../consensus/engine-blocks.ts";
import type { EngineKind } from "../consensus/engines.ts";
import { crypto, signerOf } from "../consensus/identity.ts";
import { addresses, keys, rules, transfer } from "../execution-client.fixture.ts";
import { LevelStore } from "../storage/level-store.ts";
import { logValue } from "../storage/log-index.ts";
import { chainDirectory } from "../storage/directory.ts";
import { backupPieces, restore } from "./backup.ts";
import { ANSWER_ITEMS, type DownloadMessage } from "./downloads.ts";
import { DEPTH, keyOf, SteppedNode, type SteppedOptions } from "./stepped-node.fixture.ts";

const KINDS: readonly EngineKind[] = ["bft", "proof-of-stake", "proof-of-authority"];
const BLOCKS = 10;
const START = BLOCKS - DEPTH;

/** A contract that stores the hash of block 1 under the current block's number, and emits a log. */
const CODE = "60014043555f5fa0";
const DEPLOY = `0x67${CODE}5f5260086018f3` as const;

async function start(t: TestContext, options: SteppedOptions): Promise<SteppedNode> {
  const node = await SteppedNode.start(options);
  atEnd(t, () => node.close());
  return node;
}

/** Makes a chain in which the first block deploys the contract, and every later one calls it and pays somebody. */
async function found(t: TestContext, options: SteppedOptions, blocks: number = BLOCKS) {
  const node = await start(t, options);
  const fees = { type: 2, gasLimit: 200_000n, maxFeePerGas: 3_000_000_000n, maxPriorityFeePerGas: 1n };
  const signed = (data: object) => createTx({ ...fees, ...data }, { common: rules }).sign(keys[0]!);
  await node.mine(signed({ data: DEPLOY }));
  const contract = node.client.chain.head.receipts[0]!.contract!;
  for (let nonce = 1; nonce < blocks; nonce++) {
    await node.mine(signed({ to: contract, nonce }), transfer(1, nonce - 1, addresses[2]!));
  }
  return { node, contract };
}

/** Returns a block with its receipts, and some of the state after it. */
async function factsAt({ client }: SteppedNode, height: number, contract: Address) {
  const block = (await client.chain.at(height))!;
  const state = client.stateAfter(block);
  const slot = await state.storage(contract, setLengthLeft(Uint8Array.of(height), 32));
  const { balance } = await state.account(addresses[2]!);
  const pattern = [new Set([logValue(contract.bytes)])];
  const withLogs = await Array.fromAsync(client.chain.withLogs(pattern, { first: height, last: height }));
  assert.deepEqual(withLogs, block.receipts[0]?.logs.length ? [height] : []);
  return [[encodeExecuted(block), slot, await state.code(contract)].map((each) => bytesToHex(each)), balance];
}

async function assertSame(a: SteppedNode, b: SteppedNode, from: number, contract: Address) {
  for (let height = from; height <= b.height; height++) {
    assert.deepEqual(await factsAt(a, height, contract), await factsAt(b, height, contract));
  }
}

for (const kind of KINDS) {
  test(`by ${kind}, a new node that prunes executes only the latest blocks, and refuses queries about the others`, async (t) => {
    const { node: source, contract } = await found(t, { kind });
    const executed = t.mock.method(Executor.prototype, "execute");
    const node = await start(t, { kind, signer: "other", sources: [source], prunes: true });
    await until("it has the state", () => node.sync.isReady);
    assert.equal(node.height, BLOCKS, "it is not ready before it has executed the last blocks");
    assert.equal(executed.mock.callCount(), DEPTH);
    await assertSame(node, source, START + 1, contract);
    const { chain } = node.client;
    await assert.rejects(chain.at(START), SkippedBlock);
    assert.throws(() => chain.withLogs([], { first: 0, last: BLOCKS }), /has not executed blocks 1 to 7/);
    // It has kept the skipped blocks, so the next new node can download from it.
    assert.deepEqual(await storedBlock(node.store, 1), await storedBlock(source.store, 1));
  });

  test(`by ${kind}, a new node that does not prune ends up with every receipt and state`, async (t) => {
    const { node: source, contract } = await found(t, { kind });
    const node = await start(t, { kind, signer: "other", sources: [source] });
    await until("it has the state", () => node.sync.isReady);
    await node.follow(source);
    await until("it has executed the history", () => node.client.chain.skipped === undefined);
    await assertSame(node, source, 0, contract);
  });
}

test("a new node downloads the code that has the hash of the empty trie", async (t) => {
  const source = await start(t, { kind: "bft" });
  const deployment = { gasLimit: 200_000n, gasPrice: 3_000_000_000n, data: "0x60805f5360015ff3" } as const;
  await source.mine(createTx(deployment, { common: rules }).sign(keys[0]!));
  const contract = source.client.chain.head.receipts[0]!.contract!;
  while (source.height < BLOCKS) await source.mine();
  const { sync, client } = await start(t, { kind: "bft", signer: "other", sources: [source], prunes: true });
  await until("it has the state", () => sync.isReady);
  assert.equal(bytesToHex(await client.stateAfter(client.chain.head).code(contract)), "0x80");
});

test("a node continues with the history after a restart", async (t) => {
  const kind = "bft";
  const { node: source, contract } = await found(t, { kind });
  const first = await start(t, { kind, signer: "other", sources: [source], prunes: true });
  await until("it has the state", () => first.sync.isReady);
  await first.close();
  const node = await start(t, { kind, signer: "other", sources: [source], store: first.store });
  await node.follow(source);
  await until("it has executed the history", () => node.client.chain.skipped === undefined);
  await assertSame(node, source, 0, contract);
});

type Lie = (items: readonly Uint8Array[], isBlocks: boolean) => readonly Uint8Array[];

function withBlock(change: (block: Block) => Block): Lie {
  return (items, isBlocks) => {
    if (!isBlocks) return items;
    return items.with(START - 1, encode(blockCodec, change(decode(blockCodec, items[START - 1]!))));
  };
}

/** Replaces a block's signature with a correct one by a key that was never a validator. */
function signedByOutsider(block: Block): Block {
  const outsider = signerOf(keyOf("outsider"));
  const signatures = [{ signer: outsider.address, signature: outsider.sign(hashOf(crypto, block)) }];
  return { ...block, proof: { ...block.proof, signatures } };
}

function flipped(bytes: Uint8Array): Uint8Array {
  return bytes.with(bytes.length - 1, bytes.at(-1)! ^ 1);
}

const LIES: readonly (readonly [string, Lie, RegExp])[] = [
  [
    "changes a block's payload",
    withBlock((block) => ({ ...block, payload: flipped(block.payload) })),
    /block 7 breaks a rule: the payload must match its hash/,
  ],
  [
    "changes a payload together with its hash",
    withBlock(({ payload, ...block }) => {
      return { ...block, payload: flipped(payload), payloadHash: crypto.hash(flipped(payload)) };
    }),
    /block 7 breaks a rule: the proof/,
  ],
  ["signs a block itself", withBlock(signedByOutsider), /block 7 breaks a rule: the proof/],
  ["sends bytes that are no block", (items) => [...items, Uint8Array.of(1)], /blocks are malformed/],
  [
    "changes a trie node",
    (items, isBlocks) => (isBlocks || items.length < 2 ? items : items.with(1, flipped(items[1]!))),
    /does not match its hash/,
  ],
  [
    "changes a contract's code",
    (items) => items.map((item) => (bytesToHex(item) === `0x${CODE}` ? flipped(item) : item)),
    /does not match its hash/,
  ],
  [
    "withholds a part of the state",
    (items, isBlocks) => (isBlocks || items.length < 2 ? items : items.slice(0, 1)),
    /lacks a part of the state/,
  ],
];

for (const [what, lie, complaint] of LIES) {
  test(`a new node takes no state from a source that ${what}, and finishes with an honest one`, async (t) => {
    const kind = "bft";
    const { node: source, contract } = await found(t, { kind });
    // The node prefers the quickest source. With a frozen clock, it stays with the first until that fails.
    const nowMs = performance.now();
    t.mock.method(performance, "now", () => nowMs);
    source.falsify = (message): DownloadMessage => {
      if (message.type !== "items" || source.asked === "headers") return message;
      return { ...message, items: lie(message.items, source.asked === "blocks") };
    };
    const honest = await start(t, { kind, signer: "honest" });
    await honest.follow(source);
    const node = await start(t, { kind, signer: "other", sources: [source, honest], prunes: true });
    await until("it has the state", () => node.sync.isReady);
    assert.match(node.warnings.join(), complaint);
    await node.follow(honest);
    await assertSame(node, source, START + 1, contract);
  });
}

test("a source that is slow with its first batch of blocks does not set the pace of the download", async (t) => {
  const kind = "bft";
  const [slow, quick] = [await start(t, { kind }), await start(t, { kind })];
  for (const each of [slow, quick]) while (each.height < ANSWER_ITEMS + 10) await each.mine();
  let [nowMs, batches] = [performance.now(), 0];
  t.mock.method(performance, "now", () => nowMs);
  slow.falsify = (message) => {
    if (slow.asked === "blocks") [nowMs, batches] = [nowMs + 2000, batches + 1];
    return message;
  };
  const node = await start(t, { kind, signer: "other", sources: [slow, quick], prunes: true, laterS: 1000 });
  await until("it has the state", () => node.sync.isReady);
  assert.deepEqual([node.height, batches], [quick.height, 1]);
});

test("a validator with a new disk signs nothing until a block is newer than all that its old disk can have seen", async (t) => {
  const kind = "bft";
  const { node: old } = await found(t, { kind });
  // The new node starts at the time of the genesis block. The old one could accept blocks up to 15 s ahead of that.
  const first = await start(t, { kind, sources: [old] });
  await first.follow(old);
  assert.equal(first.sync.isAbstaining, true);
  await first.close();
  const node = await start(t, { kind, sources: [old], store: first.store });
  while (old.height < 15) await old.mine();
  await node.follow(old);
  assert.equal(node.sync.isAbstaining, true);
  await old.mine();
  await node.follow(old);
  await until("it may sign", () => !node.sync.isAbstaining);
  await node.mine();
  assert.equal(node.height, 17);
});

test("a restored node has the whole chain of the backup, and continues it", async (t) => {
  const kind = "proof-of-authority";
  const [before, after] = [temporaryDirectory(t), temporaryDirectory(t)];
  const store = await LevelStore.open(before);
  const { node: source, contract } = await found(t, { kind, store });
  const large = new Uint8Array(3 << 20).fill(7);
  await store.write([["xlarge", large]]);
  const founding = { flags: "--chain proof-of-authority", genesisFile: "{}", isByzantine: false };
  const pieces = backupPieces(founding, store.entries(), checkpointing(source.engine.tree.head));
  await source.mine();
  assert.match(await restore(after, pieces), /needs --chain proof-of-authority.*genesis\.json/);
  const restored = await LevelStore.open(chainDirectory(after));
  const node = await start(t, { kind, store: restored });
  await until("it is ready", () => node.sync.isReady);
  assert.equal(node.engine.head.height, BLOCKS);
  await assertSame(source, node, 0, contract);
  assert.equal(Buffer.compare((await restored.get("xlarge"))!, large), 0);
  await node.mine();
  for (const each of [source, node]) await each.close().then(() => each.store.close());
});
