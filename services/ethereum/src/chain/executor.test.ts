/** Offers a validator the payloads that a faulty proposer would. */

import assert from "node:assert/strict";
import { test } from "node:test";

import { type Input, RLP } from "@ethereumjs/rlp";
import { createLegacyTx } from "@ethereumjs/tx";

import { addresses, extend, keys, open, attributes, rules, settings, transfer } from "../execution-client.fixture.ts";
import { BlockExecution } from "../execution/block-execution.ts";
import { itemCount } from "../execution/decoding.ts";
import { hashOf } from "../execution/transactions.ts";
import { ExecutionClient } from "../execution-client.ts";
import { MemoryStore } from "../storage/memory-store.ts";
import { encodePayload } from "./executor.ts";

const legacy = () => {
  return createLegacyTx({ gasLimit: 21_000, gasPrice: 3_000_000_000n, to: addresses[2]! }, { common: rules }).sign(
    keys[1]!,
  );
};

/** Returns the parts of a valid payload, and the verdicts of its proposer and of two other nodes on any payload. */
async function validators() {
  const [proposer, withPool, other] = [await open(), await open(), await open()];
  for (const { pool } of [proposer, withPool])
    for (const tx of [transfer(0, 0, addresses[1]!), legacy()]) await pool.add(tx);
  const { head } = proposer.chain;
  const block = await proposer.executor.build(head, attributes(head), proposer.candidates());
  const [header, items] = RLP.decode(encodePayload(block)) as [Uint8Array[], Input[]];
  const verdicts = (payload: Input) => {
    const all = [proposer, withPool, other].map(({ executor }) =>
      executor.execute(RLP.encode(payload), head, attributes(head)),
    );
    return Promise.all(
      all.map(async (each) => ((verdict) => (verdict.type === "invalid" ? verdict.reason : verdict.type))(await each)),
    );
  };
  assert.deepEqual([items.length, await verdicts([header, items])], [2, ["valid", "valid", "valid"]]);
  return { header, items, verdicts };
}

test("no field of a header may be padded with a zero, and no field may be added", async () => {
  const { header, items, verdicts } = await validators();
  // Field 12 is the extra data, which the proposer may choose.
  const padded = header.map((field, i) => header.with(i, Uint8Array.of(0, ...field))).toSpliced(12, 1);
  for (const fields of [...padded, [...header, new Uint8Array()]]) {
    assert.ok(!(await verdicts([fields, items])).includes("valid"), `field ${padded.indexOf(fields)}`);
  }
});

test("a legacy transaction that is wrapped in a string is refused also by the nodes that have it in their pool", async () => {
  const { header, items, verdicts } = await validators();
  const wrapped = items.map((item) => (Array.isArray(item) ? RLP.encode(item) : item));
  assert.ok(!(await verdicts([header, wrapped])).includes("valid"));
});

test("a payload with more fields than its gas can pay for is not decoded", async () => {
  const { header, verdicts } = await validators();
  const many = Array.from({ length: 70_000 }, () => Uint8Array.of(1));
  for (const items of [many, [Buffer.concat([Uint8Array.of(2), RLP.encode(many)])]]) {
    for (const verdict of await verdicts([header, items])) assert.match(verdict, /more fields than its gas/);
  }
});

test("strings and lists of every length count as one item each", () => {
  const strings = [0, 1, 2, 55, 56, 300, 70_000].map((length) => new Uint8Array(length).fill(0xc1));
  assert.equal(itemCount(RLP.encode([1, [], [[1, 1]], strings])), 8 + strings.length);
});

test("a block that exceeds a time limit is late and not invalid, and is valid with more time", async () => {
  const [proposer, validator] = [await open(), await open()];
  const { head } = proposer.chain;
  // The creation code is an endless loop.
  const loop = createLegacyTx({ gasLimit: 1_000_000, gasPrice: 3_000_000_000n, data: "0x5b5f56" }, { common: rules });
  const payload = encodePayload(await proposer.executor.build(head, attributes(head), [loop.sign(keys[0]!)]));
  const verdictWithin = async (ms?: number) =>
    (await validator.executor.execute(payload, head, attributes(head), ms)).type;
  assert.deepEqual([await verdictWithin(0), await verdictWithin()], ["late", "valid"]);
});

test("failed transactions do not extend a build's deadline", async (t) => {
  const { chain, executor } = await open();
  const all = keys.map((_, i) => transfer(i, 0, addresses[1]!));
  let nowMs = 0;
  t.mock.method(performance, "now", () => nowMs);
  // Every transaction but the first fails, after 400 ms.
  const include = t.mock.method(BlockExecution.prototype, "include", (tx: unknown) => {
    if (tx === all[0]) return Promise.resolve();
    nowMs += 400;
    return Promise.reject(new Error("cannot be executed"));
  });
  await executor.build(chain.head, attributes(chain.head), all, { beginMs: 1000 });
  const tried = include.mock.calls.map(({ arguments: [tx] }) => all.findIndex((each) => each === tx));
  assert.deepEqual(tried, [0, 1, 0, 2, 0, 3, 0]);
});

test("a transition changes the gas limit from its block on, and the pool drops what no longer fits", async () => {
  const transitions = [{ block: 2, gasLimit: 100_000 }, { block: 3 }, { block: 4, gasLimit: 60_000_000 }];
  const [client, outdated] = [
    await ExecutionClient.open(new MemoryStore(), { ...settings, transitions }),
    await open(),
  ];
  const { chain, pool, executor } = client;
  const large = createLegacyTx({ gasLimit: 100_001, gasPrice: 3_000_000_000n }, { common: rules }).sign(keys[0]!);
  const fitting = createLegacyTx({ gasLimit: 100_000, gasPrice: 3_000_000_000n }, { common: rules }).sign(keys[1]!);
  for (const tx of [large, fitting]) await pool.add(tx);
  const grow = async () => {
    await chain.adopt((await extend(client, chain.head)).hash);
    return chain.head.block.header.gasLimit;
  };
  assert.equal(await grow(), 30_000_000n);
  assert.deepEqual([pool.size, pool.dropped(hashOf(large))?.message], [1, "exceeds block gas limit"]);
  await assert.rejects(pool.add(large), /exceeds block gas limit/);
  // A block with the old limit is invalid, even if the node stored it before its operator added the transition.
  const stale = await extend(outdated, await extend(outdated, outdated.chain.head));
  await chain.add(stale);
  assert.equal((await executor.execute(encodePayload(stale), chain.head, attributes(chain.head))).type, "invalid");
  assert.deepEqual([await grow(), await grow(), await grow()], [100_000n, 100_000n, 60_000_000n]);
});
