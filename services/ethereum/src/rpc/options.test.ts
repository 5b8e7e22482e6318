/** Tests the RPC options that a node could easily accept and then ignore. Each must either work or be refused. */

import assert from "node:assert/strict";
import { on, once } from "node:events";
import { test } from "node:test";

import { WebSocket } from "ws";

import { alice, bob, call, startNode } from "../clients/node.fixture.ts";
import { word } from "./format.ts";

type Found = Readonly<Record<string, unknown>>;

const payment = { from: alice.address, to: bob.address };
/** A contract creation that emits one log. */
const logging = { from: alice.address, data: "0x5f5fa0" };

test("filters and subscriptions keep to their range of blocks, and return whole transactions on request", async (t) => {
  const { url, webSocketUrl } = await startNode(t);
  const range = { fromBlock: "0x2", toBlock: "0x3" };
  const socket = new WebSocket(webSocketUrl);
  t.after(() => socket.terminate());
  await once(socket, "open");
  const messages = on(socket, "message");
  const next = async () =>
    JSON.parse(String(((await messages.next()).value as unknown[])[0])) as { params: { result: Found } };
  for (const filter of [range, { fromBlock: "0x5" }]) {
    socket.send(JSON.stringify({ jsonrpc: "2.0", id: 1, method: "eth_subscribe", params: ["logs", filter] }));
    await next();
  }
  const logs = (await call(url, "eth_newFilter", range)).result;
  const transactions = (await call(url, "eth_newPendingTransactionFilter", true)).result;
  for (let i = 0; i < 5; i++) await call(url, "eth_sendTransaction", logging);
  const changes = async (id: unknown, field: string) => {
    return ((await call(url, "eth_getFilterChanges", id)).result as Found[]).map((each) => each[field]);
  };
  assert.deepEqual(await changes(logs, "blockNumber"), ["0x2", "0x3"]);
  assert.deepEqual(await changes(transactions, "nonce"), ["0x0", "0x1", "0x2", "0x3", "0x4"]);
  for (const number of ["0x2", "0x3", "0x5"]) assert.equal((await next()).params.result["blockNumber"], number);
});

test("a proof has the value of a slot as a number", async (t) => {
  const { url } = await startNode(t);
  await call(url, "anvil_setStorageAt", bob.address, "0x0", word(1n));
  const { result } = await call(url, "eth_getProof", bob.address, ["0x0", "0x1"], "latest");
  const values = (result as { storageProof: Found[] }).storageProof.map(({ value }) => value);
  assert.deepEqual(values, ["0x1", "0x0"]);
});

test("the type of a transaction and the blob hashes of a call have their effect", async (t) => {
  const { url } = await startNode(t);
  for (const given of [{ type: "0x0" }, { type: "0x1" }, { type: "0x2", gasPrice: "0x77359400" }]) {
    const hash = (await call(url, "eth_sendTransaction", { ...payment, ...given })).result;
    assert.equal(((await call(url, "eth_getTransactionByHash", hash)).result as Found)["type"], given.type);
  }
  const blobHash = `0x01${"ab".repeat(31)}`;
  // This bytecode returns BLOBHASH(0).
  const message = { data: "0x5f495f5260205ff3", blobVersionedHashes: [blobHash] };
  assert.equal((await call(url, "eth_call", message)).result, blobHash);
});

test("an option that would have no effect is refused by name", async (t) => {
  const { url } = await startNode(t);
  const cases: readonly (readonly [RegExp, string, ...unknown[]])[] = [
    [/chainId does not match/, "eth_sendTransaction", { ...payment, gas: "0x5208", chainId: "0x1" }],
    [/chainId does not match/, "eth_call", { chainId: "0x1" }],
    [/invalid type/, "eth_sendTransaction", { ...payment, type: "0x4" }],
    [/blobs/, "eth_sendTransaction", { ...payment, blobs: ["0x00"] }],
    [/"storage"/, "eth_call", payment, "latest", { [bob.address]: { storage: {} } }],
    [/"blobBaseFee"/, "eth_call", payment, "latest", {}, { blobBaseFee: "0x1" }],
    [/"overrides"/, "eth_simulateV1", { blockStateCalls: [{ overrides: {} }] }],
    [/"traceCalls"/, "eth_simulateV1", { blockStateCalls: [], traceCalls: true }],
    [/blobs/, "eth_simulateV1", { blockStateCalls: [{ calls: [{ blobVersionedHashes: [word(1n)] }] }] }],
    [/invalid toBlock/, "eth_newFilter", { toBlock: "finalized" }],
    [/invalid blockHash/, "eth_newFilter", { blockHash: word(1n) }],
    [/"interval"/, "evm_mine", { interval: 5 }],
    [/invalid automine/, "evm_setAutomine", "true"],
    [/"accounts"/, "hardhat_reset", { accounts: [] }],
  ];
  for (const [reason, method, ...params] of cases) {
    assert.match((await call(url, method, ...params)).error?.message ?? method, reason);
  }
});
