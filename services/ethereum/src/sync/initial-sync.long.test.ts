/** Starts new nodes among sources of which one has signed a second history with the founder's key. */

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";

import { until } from "@quorate/testkit/wait";

import { storedBlock } from "../consensus/engine-blocks.ts";
import { addresses, transfer } from "../execution-client.fixture.ts";
import type { DownloadMessage } from "./downloads.ts";
import { GUARD_PREFIX } from "./signing-guard.ts";
import { payloadFault } from "./state-sync.ts";
import { SteppedNode, type SteppedOptions } from "./stepped-node.fixture.ts";

async function start(t: TestContext, options: Partial<SteppedOptions> = {}): Promise<SteppedNode> {
  const node = await SteppedNode.start({ kind: "bft", ...options });
  t.after(() => node.close());
  return node;
}

/** Makes a true chain of 6 blocks, and a forged one that differs from block 2 on. */
async function histories(t: TestContext, forgedBlocks: number = 9) {
  const [honest, forger] = [await start(t), await start(t)];
  while (honest.height < 6) await honest.mine();
  await forger.mine();
  await forger.mine(transfer(0, 0, addresses[1]!));
  while (forger.height < forgedBlocks) await forger.mine();
  return { honest, forger, trusted: { height: 6, hash: honest.client.chain.head.hash } };
}

const unready = ({ id }: DownloadMessage): DownloadMessage => ({ type: "unready", id });

for (const [forgedBlocks, isFirst] of [
  [5, true],
  [9, true],
  [9, false],
] as const) {
  test(`a new node with a trusted block takes the true chain, although its ${isFirst ? "first" : "last"} source has forged ${forgedBlocks} blocks`, async (t) => {
    const { honest, forger, trusted } = await histories(t, forgedBlocks);
    const node = await start(t, { signer: "other", sources: isFirst ? [forger, honest] : [honest, forger], trusted });
    await until("it serves", () => node.sync.fault === "");
    assert.equal(node.client.chain.head.hash, trusted.hash);
    assert.deepEqual(await storedBlock(node.store, 2), await storedBlock(honest.store, 2));
  });
}

test("a new node whose sources prove different final blocks says so, also after a restart, and takes no state", async (t) => {
  const { honest, forger } = await histories(t);
  const first = await start(t, { signer: "other", sources: [forger, honest] });
  await until("it has noticed", () => first.sync.fault.startsWith("1 has proven another Ethereum block 2 "));
  await first.close();
  const node = await start(t, { signer: "other", sources: [forger], store: first.store });
  assert.deepEqual([node.sync.fault, node.sync.isReady, node.height], [first.sync.fault, false, 0]);
});

test("a node that has taken a forged chain stops serving when an honest source answers at last", async (t) => {
  const { honest, forger, trusted } = await histories(t);
  honest.falsify = unready;
  const first = await start(t, { signer: "other", sources: [forger, honest], prunes: true });
  await until("it serves", () => first.sync.fault === "");
  honest.falsify = (message) => message;
  await until("it has noticed", () => /has proven another Ethereum block 2 /.test(first.sync.fault));
  await first.close();
  const node = await start(t, { signer: "other", sources: [honest], store: first.store, prunes: true, trusted });
  assert.match(
    node.sync.fault,
    /block 6 is not that of --trusted-block.*keep this data directory, and start with another/,
  );
  await until("it has started", () => node.sync.isReady);
  const next = await start(t, { signer: "other", sources: [node] });
  await until("the forged chain is not passed on", () => next.warnings.join().includes("no chain to offer"));
});

test("a source that pretends to have no blocks does not make a new node serve the genesis block", async (t) => {
  const { honest } = await histories(t, 2);
  const node = await start(t, { signer: "other", sources: [await start(t), honest] });
  await until("it serves", () => node.sync.fault === "");
  assert.equal(node.height, 6);
});

test("a founder stops waiting for its sources once the chain is known to be new, and they cannot make it report a conflict", async (t) => {
  const other = await start(t);
  other.falsify = unready;
  let isFounded = false;
  const node = await start(t, { sources: [other], isJoining: () => !isFounded });
  await until("it has asked", () => node.warnings.join().includes("no chain to offer"));
  assert.match(node.sync.fault, /has no state/);
  isFounded = true;
  await until("it serves", () => node.sync.fault === "");
  assert.equal(await node.store.get(`${GUARD_PREFIX}testimony`), undefined);
});

test("a founder stops waiting also if it has downloaded a block that another founder has signed alone", async (t) => {
  const kind = "proof-of-authority";
  const [early, absent] = [await start(t, { kind }), await start(t, { kind })];
  await early.mine();
  absent.falsify = (message) => ({ ...message, id: message.id + 1000 });
  let isFounded = false;
  const node = await start(t, { kind, signer: "other", sources: [early, absent], isJoining: () => !isFounded });
  await until("it has verified that block", () => node.sync.downloaded === 1);
  isFounded = true;
  await until("it serves", () => node.sync.fault === "");
  await node.follow(early);
  assert.equal(node.client.chain.head.hash, early.client.chain.head.hash);
});

test("a new node does not serve while it has no state, or lacks the trusted block", async (t) => {
  const { honest, trusted } = await histories(t, 2);
  const node = await start(t, { signer: "other", sources: [honest], trusted: { ...trusted, height: 5 } });
  await until("it has warned", () =>
    /its block 5 is 0x\w+, and not that of --trusted-block/.test(node.warnings.join()),
  );
  assert.match(node.sync.fault, /has no state of the Ethereum chain yet/);
});

test("the trusted block's payload is worthless in a block of another history", async (t) => {
  const { honest, forger, trusted } = await histories(t, 6);
  const [genuine, forged] = [(await storedBlock(honest.store, 6))!, (await storedBlock(forger.store, 6))!];
  assert.equal(payloadFault(genuine, trusted), undefined);
  for (const payload of [genuine.payload, new Uint8Array(), Uint8Array.of(0xff, 1)]) {
    assert.match(payloadFault({ ...forged, payload }, trusted)!, /does not belong to it/);
  }
});

test("a trusted block ends a conflict between a new node's sources", async (t) => {
  const { honest, forger, trusted } = await histories(t);
  const options = { signer: "other", sources: [honest, forger] };
  const first = await start(t, options);
  await until("it has noticed", () => first.sync.fault.includes("has proven another"));
  await first.close();
  const node = await start(t, { ...options, store: first.store, trusted });
  assert.doesNotMatch(node.sync.fault, /has proven another/);
  await until("it serves", () => node.sync.fault === "");
  assert.equal(node.client.chain.head.hash, trusted.hash);
});

test("a node that needs no download still serves only once it has reached the trusted block", async (t) => {
  const { honest, trusted } = await histories(t, 2);
  const node = await start(t, { signer: "other", trusted });
  await until("it has started", () => node.sync.isReady);
  assert.match(node.sync.fault, /has not yet reached --trusted-block 6/);
  await node.follow(honest);
  await until("it serves", () => node.sync.fault === "");
});
