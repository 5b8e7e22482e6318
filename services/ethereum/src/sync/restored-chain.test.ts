import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { createTx } from "@ethereumjs/tx";
import { atEnd, temporaryDirectory } from "@quorate/testkit/cleanup";
import { until } from "@quorate/testkit/wait";

import { encodeExecuted, type ExecutedBlock, type Receipt } from "../chain/executed-block.ts";
import { checkpointing, storedBlock, storedHash, storing } from "../consensus/engine-blocks.ts";
import { addresses, keys, rules, transfer } from "../execution-client.fixture.ts";
import { hashOf } from "../execution/transactions.ts";
import { chainDirectory } from "../storage/directory.ts";
import { LevelStore } from "../storage/level-store.ts";
import { logKeys } from "../storage/log-index.ts";
import { MemoryStore } from "../storage/memory-store.ts";
import type { Change } from "../storage/store.ts";
import { backupPieces, restore } from "./backup.ts";
import { SteppedNode, type SteppedOptions } from "./stepped-node.fixture.ts";

async function start(t: TestContext, options: Omit<SteppedOptions, "kind">): Promise<SteppedNode> {
  const node = await SteppedNode.start({ kind: "bft", ...options });
  atEnd(t, () => node.close());
  await until("it is ready", () => node.sync.isReady);
  return node;
}

/** Makes a chain whose first block has a log and a transfer, and whose second block has another transfer. */
async function found(t: TestContext): Promise<SteppedNode> {
  const node = await start(t, {});
  const fields = { type: 2, gasLimit: 200_000n, maxFeePerGas: 3_000_000_000n, data: "0x600260015f5fa2" } as const;
  await node.mine(createTx(fields, { common: rules }).sign(keys[0]!), transfer(1, 0, addresses[2]!));
  await node.mine(transfer(1, 1, addresses[2]!));
  return node;
}

/** Takes a backup, in which the `changes` replace the node's entries, and starts a node from it. */
async function startRestored(t: TestContext, source: SteppedNode, changes: readonly Change[]): Promise<SteppedNode> {
  const copy = new MemoryStore();
  const all = { gte: "", lt: "~", limit: Infinity };
  for (const key of await source.store.keys(all)) await copy.write([[key, await source.store.get(key)]]);
  await copy.write([checkpointing(source.engine.tree.head), ...changes]);
  const batch = (await copy.keys(all)).map(async (key) => ({ key, value: (await copy.get(key))! }));
  const batches = [await Promise.all(batch)];
  const entries = { next: async () => batches.pop() ?? [], close: async () => {} };
  const settings = { flags: "", genesisFile: "", isByzantine: true };
  const directory = temporaryDirectory(t);
  await restore(directory, backupPieces(settings, entries, ["mcheckpoint", await copy.get("mcheckpoint")]));
  const store = await LevelStore.open(chainDirectory(directory));
  atEnd(t, () => store.close());
  return start(t, { store, prunes: true });
}

function withReceipt(first: ExecutedBlock, change: Partial<Receipt>): Change {
  const receipts = first.receipts.with(0, { ...first.receipts[0]!, ...change });
  return [`b${first.hash}`, encodeExecuted({ ...first, receipts })];
}

test("a restored node starts from a true backup, also from that of a node which has skipped blocks", async (t) => {
  const source = await found(t);
  assert.equal((await startRestored(t, source, [])).height, 2);
  while (source.height < 6) await source.mine();
  const skipping = await start(t, { signer: "other", sources: [source], prunes: true });
  assert.ok(skipping.client.chain.skipped);
  assert.equal((await startRestored(t, skipping, [])).height, 6);
});

test("a restored node refuses a backup in which something was changed", async (t) => {
  const source = await found(t);
  const { store, client, engine } = source;
  const [first, last] = [(await client.chain.at(1))!, client.chain.head];
  const [root, earlierRoot] = [`s${last.stateRoot.toHex()}`, `s${first.stateRoot.toHex()}`];
  const signed = (await storedBlock(store, 1))!;
  const unsigned = { ...signed, proof: { ...signed.proof, signatures: [] } };
  const { head } = engine.tree;
  assert.ok(head.state.type === "stake");
  const cases: readonly (readonly [Change, RegExp])[] = [
    [[root, await store.get(earlierRoot)], /a part of its state does not match its hash/],
    [[earlierRoot, await store.get(root)], /a part of its state does not match its hash/],
    [[root, undefined], /a part of its last state is missing/],
    [[`b${last.hash}`, encodeExecuted({ ...last, stateRoot: first.stateRoot })], /block 2 has another header or state/],
    [storing((await storedHash(store, 1))!, unsigned, first.hash), /block 1 breaks a rule/],
    [withReceipt(first, { logs: [], succeeded: false }), /block 1 has other receipts/],
    [withReceipt(first, { sender: addresses[2]! }), /block 1 has other receipts/],
    [withReceipt(first, { contract: addresses[2]! }), /block 1 has other receipts/],
    [[logKeys(first)[0]!, undefined], /block 1 has a log that the index lacks/],
    [[`t${hashOf(last.block.transactions[0]!)}`, undefined], /block 2 has a transaction that the index lacks/],
    [
      checkpointing({ ...head, state: { ...head.state, admitted: [] } }),
      /its validators are not those of its last block/,
    ],
  ];
  for (const [change, reason] of cases) await assert.rejects(startRestored(t, source, [change]), reason);
});
