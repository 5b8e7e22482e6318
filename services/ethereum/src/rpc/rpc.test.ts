import assert from "node:assert/strict";
import { test } from "node:test";

import { Registry } from "@prometheus-io/client";

import { alice, bob, call, startNode } from "../clients/node.fixture.ts";

async function post(url: string, body: string, headers: Record<string, string> = {}) {
  const response = await fetch(url, { method: "POST", body, headers });
  const text = await response.text();
  return { status: response.status, text, headers: response.headers };
}

test("malformed requests get the standard codes", async (t) => {
  const { url } = await startNode(t);
  const codeOf = async (body: string): Promise<unknown> => {
    const { text } = await post(url, body);
    return (JSON.parse(text) as { error?: { code: number } }).error?.code;
  };
  assert.equal(await codeOf("{"), -32_700);
  assert.equal(await codeOf("[]"), -32_600);
  assert.equal(await codeOf('{"id":1}'), -32_600);
  assert.equal(await codeOf('{"id":{},"method":"eth_chainId"}'), -32_600);
  assert.equal(await codeOf('{"id":1,"method":"eth_chainId","params":{}}'), -32_602);
  for (const method of ["eth_nothing", "constructor", "__proto__", "toString"]) {
    const { error } = await call(url, method);
    assert.deepEqual(error, { code: -32_601, message: `the method ${method} does not exist/is not available` });
  }
});

test("a batch is answered in one response, and notifications are not", async (t) => {
  const { url } = await startNode(t);
  const calls = [
    { id: 1, method: "eth_chainId" },
    { method: "eth_chainId" },
    { id: null, method: "net_version" },
    { id: "x", method: "eth_nothing" },
  ];
  const answers = JSON.parse((await post(url, JSON.stringify(calls))).text) as { id: unknown }[];
  assert.deepEqual(
    answers.map(({ id }) => id),
    [1, null, "x"],
  );
  assert.equal((await post(url, '{"method":"eth_chainId"}')).text, "");
});

test("parameters are checked before they are used", async (t) => {
  const { url } = await startNode(t);
  const wrong: readonly (readonly [string, ...unknown[]])[] = [
    ["eth_getBalance"],
    ["eth_getBalance", "0x12"],
    ["eth_getBalance", alice.address, "0xzz"],
    ["eth_getBlockByNumber", -1],
    ["eth_getStorageAt", alice.address, "0xzz"],
    ["eth_newFilter", { fromBlock: ["kept"] }],
    ["eth_call", "transaction"],
    ["eth_call", { to: alice.address, data: "0x123" }],
    ["eth_call", { to: alice.address, data: "0x12", input: "0x13" }],
    ["eth_call", { gasPrice: "0x1", maxFeePerGas: "0x1" }],
    ["eth_simulateV1", { blockStateCalls: {} }],
    ["eth_getLogs", { topics: ["0x12"] }],
    ["eth_feeHistory", "0x1", "latest", [50, 20]],
    ["eth_sendRawTransaction", "0xg0"],
    ["evm_mine", { blocks: 100_001 }],
    ["evm_setIntervalMining", 2 ** 31],
  ];
  for (const [method, ...params] of wrong) {
    const { error } = await call(url, method, ...params);
    assert.equal(error?.code, -32_602, `${method} ${JSON.stringify(params)}: ${error?.message}`);
  }
  const { result } = await call(url, "eth_getLogs", { address: null, topics: null });
  assert.deepEqual(result, []);
});

test("transactions that cannot be valid are refused with a reason", async (t) => {
  const { url } = await startNode(t);
  const request = { to: bob.address, gas: 21_000n, gasPrice: 2_000_000_000n, nonce: 0 } as const;
  const sign = (changes: object) => alice.signTransaction({ ...request, chainId: 31_337, ...changes });
  const reasonOf = async (raw: string): Promise<string> => {
    const { error } = await call(url, "eth_sendRawTransaction", raw);
    assert.equal(error?.code, -32_000);
    return error.message;
  };
  const valid = await sign({});
  assert.match(await reasonOf("0x"), /too short/);
  assert.match(await reasonOf("0xc0"), /^rlp: /);
  assert.match(await reasonOf(valid.slice(0, -2)), /^rlp: /);
  assert.match(await reasonOf("0x7f00"), /type not supported/);
  assert.equal(await reasonOf("0x03c0"), "missing sidecar in blob transaction");
  assert.match(await reasonOf("0x03c4c0c0c0c0"), /^blob sidecar does not match/);
  assert.match(await reasonOf(`0x02${"00".repeat(131_072)}`), /^oversized data/);
  assert.match(await reasonOf(await sign({ chainId: 5 })), /invalid chain id/);
  assert.match(await reasonOf(await sign({ gas: 20_999n })), /^intrinsic gas too low/);
  assert.match(await reasonOf(await sign({ gas: 16_777_217n })), /gas limit too high/);
  assert.match(await reasonOf(await sign({ gasPrice: 1n })), /less than block base fee/);
  assert.match(await reasonOf(await sign({ nonce: 5000 })), /^nonce too high/);
  await call(url, "eth_sendRawTransaction", valid);
  assert.match(await reasonOf(valid), /^nonce too low/);
});

test("pages of other origins are refused, unless they are allowed", async (t) => {
  const { url } = await startNode(t, { origins: ["https://app.example"] });
  const status = async (origin: string) => {
    const { status, headers } = await post(url, '{"id":1,"method":"eth_chainId"}', { origin });
    return [status, headers.get("access-control-allow-origin")];
  };
  assert.deepEqual(await status("https://app.example"), [200, "https://app.example"]);
  assert.deepEqual(await status("https://other.example"), [403, null]);
  const wallet = "chrome-extension://nkbihfbeogaeaoehlefnkodbefgpgknn";
  assert.deepEqual(await status(wallet), [200, wallet]);
});

test("gas limits of calls above the cap are lowered, and estimates are exact for transfers", async (t) => {
  const { url } = await startNode(t);
  const transfer = { from: alice.address, to: bob.address, value: "0x1" };
  const wide = await call(url, "eth_call", { ...transfer, gas: "0x7fffffffffffff" });
  assert.equal(wide.result, "0x");
  assert.equal((await call(url, "eth_estimateGas", transfer)).result, "0x5208");
  const data = `0x${"11".repeat(1000)}`;
  assert.equal((await call(url, "eth_estimateGas", { ...transfer, data })).result, "0xee48");
});

test("a call with fields that no transaction can have is refused", async (t) => {
  const { url } = await startNode(t);
  for (const fields of [{ nonce: `0x${"f".repeat(16)}` }, { maxPriorityFeePerGas: "0x2", maxFeePerGas: "0x1" }]) {
    const { error } = await call(url, "eth_call", { to: bob.address, ...fields });
    assert.equal(error?.code, -32_000);
  }
});

test("the bytes of a transaction are found by its hash, and by its place in a block", async (t) => {
  const { url } = await startNode(t);
  const resultOf = async (method: string, ...params: readonly unknown[]): Promise<unknown> => {
    return (await call(url, method, ...params)).result;
  };
  const sent = await resultOf("eth_sendTransaction", { from: alice.address, to: bob.address });
  const raw = await resultOf("eth_getRawTransactionByHash", sent);
  assert.equal(await resultOf("web3_sha3", raw), sent);
  const { hash } = (await resultOf("eth_getBlockByNumber", "0x1")) as { readonly hash: string };
  assert.equal(await resultOf("eth_getRawTransactionByBlockHashAndIndex", hash, "0x0"), raw);
  assert.equal(await resultOf("eth_getRawTransactionByBlockNumberAndIndex", "0x1", "0x0"), raw);
  assert.equal(await resultOf("eth_getRawTransactionByBlockNumberAndIndex", "0x1", "0x1"), null);
  assert.equal(await resultOf("eth_getRawTransactionByBlockNumberAndIndex", "0x2", "0x0"), null);
});

test("traces show the steps and the calls of a transaction", async (t) => {
  const { url } = await startNode(t);
  const sent = await call(url, "eth_sendTransaction", {
    from: alice.address,
    // Deploys a contract without code: PUSH1 0, PUSH1 0, RETURN.
    data: "0x60006000f3",
  });
  const steps = (await call(url, "debug_traceTransaction", sent.result)).result as {
    failed: boolean;
    structLogs: { op: string }[];
  };
  assert.deepEqual(
    steps.structLogs.map(({ op }) => op),
    ["PUSH1", "PUSH1", "RETURN"],
  );
  const tracer = { tracer: "callTracer" };
  const calls = (await call(url, "debug_traceTransaction", sent.result, tracer)).result as { type: string };
  assert.equal(calls.type, "CREATE");
});

test("transactions that a contract has sent can be traced", async (t) => {
  const { url } = await startNode(t);
  await call(url, "anvil_setCode", bob.address, "0x00");
  const transfer = { from: bob.address, to: alice.address, value: "0x1" };
  const sent = await call(url, "eth_sendTransaction", transfer);
  const { result } = await call(url, "debug_traceTransaction", sent.result);
  assert.equal((result as { failed: boolean }).failed, false);
});

test("filters return the logs of replaced blocks as removed", async (t) => {
  const { url } = await startNode(t);
  // The code that is set here emits one empty log (LOG0).
  const emitter = bob.address;
  await call(url, "anvil_setCode", emitter, "0x5f5fa000");
  const filter = (await call(url, "eth_newFilter", { address: emitter })).result;
  const snapshot = (await call(url, "evm_snapshot")).result;
  await call(url, "eth_sendTransaction", { from: alice.address, to: emitter });
  const changes = async () => {
    const { result } = await call(url, "eth_getFilterChanges", filter);
    return (result as { removed: boolean; blockHash: string }[]).map((log) => log.removed);
  };
  assert.deepEqual(await changes(), [false]);
  await call(url, "evm_revert", snapshot);
  await call(url, "eth_sendTransaction", { from: alice.address, to: emitter });
  assert.deepEqual(await changes(), [true, false]);
});

test("metrics count the calls by method and outcome, and unknown methods as one", async (t) => {
  const registry = new Registry();
  const { url } = await startNode(t, { registry });
  await call(url, "eth_blockNumber");
  await call(url, "eth_nothing");
  await call(url, "eth_nothing2");
  const text = await registry.metrics();
  assert.match(text, /quorate_ethereum_calls_total\{method="eth_blockNumber",code="0"\} 1\n/);
  assert.match(text, /quorate_ethereum_calls_total\{method="unknown",code="-32601"\} 2\n/);
  assert.match(text, /quorate_ethereum_height 0\n/);
});

test("eth_config reports the chain's rules", async (t) => {
  const { url } = await startNode(t);
  const { current } = (await call(url, "eth_config")).result as {
    current: { chainId: string; blobSchedule: object; precompiles: Record<string, string> };
  };
  assert.equal(current.chainId, "0x7a69");
  assert.equal(current.precompiles["P256VERIFY"], `0x${"100".padStart(40, "0")}`);
});

test("the limit for storage keys holds for all accounts of a call together", async (t) => {
  const { url } = await startNode(t);
  const keys = Array<string>(513).fill("0x0");
  const wanted = { [alice.address]: keys, [bob.address]: keys };
  const { error } = await call(url, "eth_getStorageValues", wanted, "latest");
  assert.deepEqual(error, { code: -32_602, message: "too many slots (max 1024)" });
  const few = { [alice.address]: keys.slice(-20), [bob.address]: [] };
  assert.deepEqual((await call(url, "eth_getStorageValues", few, "latest")).result, {
    [alice.address]: Array<string>(20).fill(`0x${"0".repeat(64)}`),
    [bob.address]: [],
  });
});

test("a transaction is found by its sender and nonce, in a block or in the pool", async (t) => {
  const { node, url } = await startNode(t);
  const find = (nonce: number) => call(url, "eth_getTransactionBySenderAndNonce", alice.address, nonce);
  const send = async (from: string) => (await call(url, "eth_sendTransaction", { from, to: from })).result;
  await call(url, "evm_setAutomine", false);
  const hashes: unknown[] = [];
  for (const blocks of [1, 0, 4, 1, 0]) {
    await send(bob.address);
    hashes.push(await send(alice.address));
    await call(url, "anvil_mine", blocks);
  }
  for (const [nonce, hash] of hashes.entries()) {
    assert.deepEqual(await find(nonce), await call(url, "eth_getTransactionByHash", hash));
  }
  assert.equal((await find(5)).result, null);
  await node.client.chain.forgetStates(3);
  assert.match((await find(0)).error!.message, /were deleted/);
  assert.notEqual((await find(3)).result, null);
});
