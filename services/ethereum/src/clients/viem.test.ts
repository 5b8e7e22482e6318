/**
 * Checks that the unmodified viem library works with the node. It covers the actions that an application needs, using a
 * compiled token contract.
 */

import assert from "node:assert/strict";
import { test } from "node:test";

import {
  BaseError,
  concat,
  ContractFunctionRevertedError,
  createPublicClient,
  fromRlp,
  type Hex,
  InsufficientFundsError,
  NonceTooLowError,
  parseEther,
  toBlobs,
  toRlp,
  webSocket,
} from "viem";

import { alice, bob, startNode } from "./node.fixture.ts";
import { TOKEN } from "./token.fixture.ts";
import { viemChain, viemClient } from "./viem.fixture.ts";

test("ether is transferred, and the receipt has what the client needs", async (t) => {
  const { url } = await startNode(t);
  const client = viemClient(url);
  const before = await client.getBalance({ address: bob.address });
  const hash = await client.sendTransaction({ to: bob.address, value: parseEther("1") });
  const receipt = await client.waitForTransactionReceipt({ hash });
  assert.equal(receipt.status, "success");
  assert.equal(receipt.gasUsed, 21_000n);
  assert.equal(await client.getBalance({ address: bob.address }), before + parseEther("1"));
  const tx = await client.getTransaction({ hash });
  assert.equal(tx.type, "eip1559");
  assert.equal(tx.from, alice.address.toLowerCase());
  assert.equal(tx.blockNumber, 1n);
});

/**
 * Rewraps a blob transaction in the EIP-7594 format, which viem cannot build. That format adds a version, and a proof
 * for each cell.
 */
function withCellProofs(transaction: Hex): Hex {
  const [payload, blobs, commitments, [proof]] = fromRlp(`0x${transaction.slice(4)}`) as [Hex[], Hex[], Hex[], [Hex]];
  const proofs = Array.from({ length: 128 }, () => proof);
  return concat(["0x03", toRlp([payload, "0x01", blobs, commitments, proofs])]);
}

test("blob transactions are accepted in both forms", async (t) => {
  const { url } = await startNode(t);
  const client = viemClient(url);
  const fees = { maxFeePerGas: 2_000_000_000n, maxPriorityFeePerGas: 1n, maxFeePerBlobGas: 1n };
  const request = { type: "eip4844", chainId: 31_337, to: bob.address, gas: 21_000n } as const;
  // Fake commitments and proofs are enough, because the node discards blobs without verifying them.
  const point = new Uint8Array(48).fill(7);
  const kzg = { blobToKzgCommitment: () => point, computeBlobKzgProof: () => point };
  for (const [nonce, form] of [(raw: Hex) => raw, withCellProofs].entries()) {
    const blobs = toBlobs({ data: "0x1234" });
    const raw = await alice.signTransaction({ ...request, ...fees, nonce, blobs, kzg });
    const hash = await client.sendRawTransaction({ serializedTransaction: form(raw) });
    const receipt = await client.waitForTransactionReceipt({ hash });
    assert.deepEqual([receipt.blobGasUsed, receipt.blobGasPrice], [131_072n, 1n]);
    const { blobGasUsed } = await client.getBlock({ blockNumber: receipt.blockNumber });
    assert.equal(blobGasUsed, 131_072n);
    const { blobVersionedHashes } = await client.getTransaction({ hash });
    assert.equal(blobVersionedHashes?.length, 1);
  }
});

test("a token is deployed, read, written and watched", async (t) => {
  const { url } = await startNode(t);
  const client = viemClient(url);
  const hash = await client.deployContract({ ...TOKEN, args: [1000n] });
  const { contractAddress } = await client.waitForTransactionReceipt({ hash });
  const token = { address: contractAddress!, abi: TOKEN.abi } as const;
  const read = (address: `0x${string}`) => {
    return client.readContract({ ...token, functionName: "balanceOf", args: [address] });
  };
  assert.equal(await read(alice.address), 1000n);

  const seen: (bigint | undefined)[] = [];
  const stop = client.watchContractEvent({
    ...token,
    eventName: "Transfer",
    pollingInterval: 20,
    onLogs: (logs) => seen.push(...logs.map(({ args }) => args.value)),
  });
  let value = 0n;
  // Keep sending until three events are seen, because viem's filter may not exist yet when the first ones occur.
  while (seen.length < 3) {
    value++;
    const { request } = await client.simulateContract({
      ...token,
      functionName: "transfer",
      args: [bob.address, value],
    });
    await client.writeContract(request);
  }
  stop();
  assert.deepEqual(
    seen,
    seen.map((_value, i) => seen[0]! + BigInt(i)),
  );
  assert.equal(await read(bob.address), (value * (value + 1n)) / 2n);
  const logs = await client.getContractEvents({ ...token, fromBlock: 0n });
  assert.equal(BigInt(logs.length), value + 1n);
});

test("reverts arrive with their reason, and custom errors with their arguments", async (t) => {
  const { url } = await startNode(t);
  const client = viemClient(url);
  const hash = await client.deployContract({ ...TOKEN, args: [5n] });
  const { contractAddress } = await client.waitForTransactionReceipt({ hash });
  const token = { address: contractAddress!, abi: TOKEN.abi } as const;
  const revertOf = async (call: Promise<unknown>) => {
    const error = await call.then(
      () => assert.fail("the call has succeeded"),
      (error: unknown) => error,
    );
    assert.ok(error instanceof BaseError);
    const revert = error.walk((each) => each instanceof ContractFunctionRevertedError);
    assert.ok(revert instanceof ContractFunctionRevertedError, error.message);
    return revert;
  };
  const tooMuch = await revertOf(client.writeContract({ ...token, functionName: "transfer", args: [bob.address, 6n] }));
  assert.equal(tooMuch.reason, "balance too low");
  const notAllowed = await revertOf(
    client.simulateContract({
      ...token,
      functionName: "transferFrom",
      args: [alice.address, bob.address, 1n],
      account: bob,
    }),
  );
  assert.equal(notAllowed.data?.errorName, "InsufficientAllowance");
  assert.deepEqual(notAllowed.data.args, [0n, 1n]);
});

test("errors of transactions have the client's own types", async (t) => {
  const { url } = await startNode(t);
  const client = viemClient(url);
  const isOf = (type: new (...args: never[]) => Error) => (error: unknown) => {
    return error instanceof BaseError && error.walk((each) => each instanceof type) !== null;
  };
  const fixed = { gas: 21_000n, maxFeePerGas: 2_000_000_000n, maxPriorityFeePerGas: 1n };
  const tooMuch = { ...fixed, to: bob.address, value: parseEther("20000"), nonce: 0 };
  await assert.rejects(client.sendTransaction(tooMuch), isOf(InsufficientFundsError));
  await client.sendTransaction({ to: bob.address, value: 1n });
  const old = { ...fixed, to: bob.address, value: 1n, nonce: 0 };
  await assert.rejects(client.sendTransaction(old), isOf(NonceTooLowError));
});

test("new blocks arrive over WebSocket, and the keep-alive of the client is answered", async (t) => {
  const { url, webSocketUrl } = await startNode(t);
  const transport = webSocket(webSocketUrl, { keepAlive: { interval: 20 }, reconnect: false });
  const client = createPublicClient({ chain: viemChain(url), transport });
  const numbers: bigint[] = [];
  const done = new Promise<void>((resolve, reject) => {
    const stop = client.watchBlockNumber({
      onBlockNumber: (number) => {
        numbers.push(number);
        if (number === 3n) {
          stop();
          resolve();
        }
      },
      onError: reject,
    });
  });
  assert.equal(await client.getBlockNumber(), 0n);
  const miner = viemClient(url);
  for (let i = 0; i < 3; i++) await miner.mine({ blocks: 1 });
  await done;
  assert.deepEqual(numbers.slice(-3), [1n, 2n, 3n]);
  const socket = await client.transport.getRpcClient();
  socket.close();
});

test("a snapshot restores balances, blocks and time", async (t) => {
  const { url } = await startNode(t);
  const client = viemClient(url);
  const id = await client.snapshot();
  await client.setBalance({ address: bob.address, value: 5n });
  await client.increaseTime({ seconds: 3600 });
  await client.mine({ blocks: 2 });
  assert.equal(await client.getBalance({ address: bob.address }), 5n);
  const { timestamp } = await client.getBlock();
  assert.ok(Number(timestamp) >= Date.now() / 1000 + 3500);
  await client.revert({ id });
  assert.equal(await client.getBalance({ address: bob.address }), parseEther("10000"));
  assert.equal(await client.getBlockNumber({ cacheTime: 0 }), 0n);
  await client.mine({ blocks: 1 });
  const after = await client.getBlock();
  assert.ok(Number(after.timestamp) < Date.now() / 1000 + 100);
});

test("any account can be impersonated, also a contract", async (t) => {
  const { url } = await startNode(t);
  const client = viemClient(url);
  const hash = await client.deployContract({ ...TOKEN, args: [9n] });
  const { contractAddress } = await client.waitForTransactionReceipt({ hash });
  const contract = contractAddress!;
  await client.impersonateAccount({ address: contract });
  await client.setBalance({ address: contract, value: parseEther("1") });
  const request = { account: contract, to: bob.address, value: 3n } as const;
  const sent = await client.sendTransaction(request);
  const receipt = await client.waitForTransactionReceipt({ hash: sent });
  assert.equal(receipt.from, contract);
  assert.equal(receipt.status, "success");
  await client.stopImpersonatingAccount({ address: contract });
  await assert.rejects(client.sendTransaction(request), /unknown account/);
});
