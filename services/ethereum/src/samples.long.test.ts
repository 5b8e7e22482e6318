/** Compares the chain's messages, records, blocks and indexes with their stored samples. */

import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import type { TLSSocket } from "node:tls";

import { recordCodec } from "@quorate/blockchain";
import { atEnd } from "@quorate/testkit/cleanup";
import { testSamples } from "@quorate/testkit/samples";
import { storedJson } from "@quorate/testkit/stored-files";
import { createTx } from "@ethereumjs/tx";

import { signerOf } from "./consensus/identity.ts";
import { PACKET } from "./consensus/overlay.ts";
import { addresses, keys, rules, transfer } from "./execution-client.fixture.ts";
import { ANSWER, HELLO, prove } from "./peers/handshake.ts";
import { upgradeStore } from "./storage/format.ts";
import { MemoryStore } from "./storage/memory-store.ts";
import type { Store } from "./storage/store.ts";
import { keyOf, SteppedNode } from "./sync/stepped-node.fixture.ts";

testSamples("hellos between nodes of a chain", HELLO);
testSamples("answers to a hello between nodes of a chain", ANSWER);
testSamples("messages between nodes of a chain", PACKET);
testSamples("records of a chain", recordCodec);

/**
 * Returns a store's keys with their values in hexadecimal. Trie nodes are left out, because Ethereum itself defines
 * them.
 */
async function entriesOf(store: Store): Promise<Record<string, string>> {
  const names = (await store.keys({ gte: "", lt: "~", limit: Infinity })).filter((key) => !key.startsWith("s"));
  const entries: Record<string, string> = {};
  for (const name of names) entries[name] = Buffer.from((await store.get(name))!).toString("hex");
  return entries;
}

/** Makes a chain with a log, a transfer and an empty block. Its times and signatures are the same in every run. */
async function chainBy(t: TestContext, kind: "bft" | "proof-of-stake" | "proof-of-authority"): Promise<Store> {
  const store = new MemoryStore();
  await upgradeStore(store, rules);
  const node = await SteppedNode.start({ kind, store });
  atEnd(t, () => node.close());
  // This contract's constructor emits a log with the topics 1 and 2.
  const fields = { type: 2, gasLimit: 200_000n, maxFeePerGas: 3_000_000_000n, data: "0x600260015f5fa2" } as const;
  await node.mine(createTx(fields, { common: rules }).sign(keys[0]!), transfer(1, 0, addresses[2]!));
  await node.mine();
  return store;
}

for (const kind of ["bft", "proof-of-stake", "proof-of-authority"] as const) {
  test(`by ${kind}, blocks and their indexes are stored as in the sample`, async (t) => {
    const entries = await entriesOf(await chainBy(t, kind));
    assert.deepEqual(entries, await storedJson(`blocks-and-indexes-by-${kind}`, () => entries));
  });
}

test("a node proves its key as in the sample", async () => {
  // The cast is safe because a proof uses nothing else of its socket.
  const socket = {
    exportKeyingMaterial: (bytes: number, label: string) => Buffer.alloc(bytes, label),
  } as unknown as TLSSocket;
  const proofs = (["dials", "accepts"] as const).map((side) => {
    return prove(socket, { chain: "0x01", expected: "0x02", side }, signerOf(keyOf("founder")));
  });
  assert.deepEqual(proofs, await storedJson("proofs-of-a-key-in-a-chain", () => proofs));
});
