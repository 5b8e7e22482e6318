/**
 * Tests the contract that our chains have at Multicall3's address. It is compared with its own Solidity source, and
 * with the original Multicall3 that ships with viem.
 */

import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { test, type TestContext } from "node:test";

import { DevelopmentNode } from "@quorate/ethereum";
import { type BaseError, createWalletClient, encodeFunctionData, type Hex, http, publicActions } from "viem";
import { privateKeyToAccount } from "viem/accounts";
import { hardhat } from "viem/chains";

import { keyOf } from "./client-sessions.ts";
import { compile } from "./solc.ts";

type Call = readonly [name: string, args?: readonly unknown[], value?: bigint];

const MULTICALL = "0xcA11bde05977b3631167028862bE2a173976CA11";
/**
 * Two precompiled contracts as call targets. The first returns its input, and the second fails on the input that these
 * tests send.
 */
const [ECHO, FAILING] = ["4", "9"].map((digit) => `0x${digit.padStart(40, "0")}`);
const { abi, evm } = compile(
  readFileSync(new URL("../../../services/ethereum/src/execution/Multicall.sol", import.meta.url), "utf8"),
);

async function start(t: TestContext) {
  const node = await DevelopmentNode.create();
  t.after(() => node.close());
  const { port } = await node.listen({ host: "127.0.0.1", port: 0 });
  const transport = http(`http://127.0.0.1:${port}`, { retryCount: 0 });
  return createWalletClient({ account: privateKeyToAccount(keyOf(0)), chain: hardhat, transport }).extend(
    publicActions,
  );
}

/**
 * Returns a call of each Multicall3 function that executes this list of `[target, data]` pairs.
 *
 * @param flag - The function's boolean argument, which either allows failures or requires success.
 */
function aggregations(list: readonly (readonly unknown[])[], flag: boolean): readonly Call[] {
  const paid = list.map(([to, data]) => [to, flag, 2n, data]);
  return [
    ["aggregate", [list]],
    ["blockAndAggregate", [list]],
    ["tryAggregate", [flag, list]],
    ["tryBlockAndAggregate", [flag, list]],
    ["aggregate3", [list.map(([to, data]) => [to, flag, data])]],
    ["aggregate3Value", [paid], 2n],
    ["aggregate3Value", [paid], 4n],
  ];
}

test("the first block has the code of Multicall.sol", async (t) => {
  const client = await start(t);
  assert.equal(await client.getCode({ address: MULTICALL }), `0x${evm.deployedBytecode.object}`);
});

test("each function of the contract answers as that of Multicall3", async (t) => {
  const client = await start(t);
  const require = createRequire(import.meta.url);
  const constants = require.resolve("viem").replace("index.js", "constants/contracts.js");
  const { multicall3Bytecode: bytecode } = require(constants) as { multicall3Bytecode: Hex };
  const hash = await client.deployContract({ abi: [], bytecode });
  const { contractAddress } = await client.getTransactionReceipt({ hash });
  const [echo, failing] = [
    [ECHO, "0x0102"],
    [FAILING, "0x01"],
  ];
  const lists = [[], [echo], [echo, failing]];
  const calls: readonly Call[] = [
    ...lists.flatMap((list) => [true, false].flatMap((flag) => aggregations(list, flag))),
    ["getBlockHash", [0n]],
    ["getEthBalance", [client.account.address]],
    ...abi.flatMap((item) => (item.type === "function" && item.inputs.length === 0 ? [[item.name] as const] : [])),
  ];
  for (const [functionName, args = [], value = 0n] of calls) {
    const data = encodeFunctionData({ abi, functionName, args });
    const [ours, original] = await Promise.all(
      ([MULTICALL, contractAddress!] as const).map((to) => {
        return client.call({ to, data, value }).catch((error: BaseError) => error.details);
      }),
    );
    assert.deepEqual(ours, original, `${functionName} ${data}`);
  }
});
