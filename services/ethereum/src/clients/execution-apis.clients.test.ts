/**
 * Replays the requests of Ethereum's public JSON-RPC tests (ethereum/execution-apis, `tests`), and compares the
 * responses. Those tests are not part of this repository, so `QUORATE_EXECUTION_APIS` must name a directory that has
 * them.
 */

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";
import { isDeepStrictEqual } from "node:util";

import { WorldState } from "../execution/world-state.ts";
import { Dispatcher } from "../rpc/dispatcher.ts";
import { Filters } from "../rpc/filters.ts";
import { rpcMethods } from "../rpc/methods.ts";
import { importChain } from "./imported-chain.fixture.ts";

const OLD_RECEIPT = "receipts before Byzantium have a state root; chains here begin later";
const GENESIS = "block 0 has an empty trace instead of an error, because indexers start there";
const NO_BUILDING = "the method, which serves tests of execution clients, is not available";
/** The tests that are known to fail, each with the reason. The list is for the suite's version of 7 August 2026. */
const EXPECTED_FAILURES: Readonly<Record<string, string>> = {
  "debug_getRawReceipts/get-block-n": OLD_RECEIPT,
  "debug_traceBlockByHash/trace-genesis": GENESIS,
  "debug_traceBlockByNumber/trace-genesis": GENESIS,
  "eth_config/get-config": "it lists several hardforks; chains here have one",
  "eth_feeHistory/fee-history": "blocks before Cancun have no fee for blobs; chains here begin later",
  "eth_getBlockReceipts/get-block-receipts-by-hash": OLD_RECEIPT,
  "eth_getBlockReceipts/get-block-receipts-n": OLD_RECEIPT,
  "eth_getTransactionReceipt/get-legacy-contract": OLD_RECEIPT,
  "eth_getTransactionReceipt/get-legacy-input": OLD_RECEIPT,
  "eth_getTransactionReceipt/get-legacy-receipt": OLD_RECEIPT,
  "eth_simulateV1/ethSimulate-blobs": "the override blobBaseFee is refused: blob fees are not simulated",
  "eth_simulateV1/ethSimulate-empty-with-block-num-set-firstblock": "blocks before the merge are not simulated",
  "eth_simulateV1/ethSimulate-overflow-nonce": "the highest nonce is refused, also without validation",
  "eth_simulateV1/ethSimulate-override-ecrecover":
    "the first call of a moved precompiled contract costs 2,500 gas less",
  "eth_simulateV1/ethSimulate-use-as-many-features-as-possible": "logIndex does not count the logs of failed calls",
  "testing_buildBlockV1/build-block-empty-transactions": NO_BUILDING,
  "testing_buildBlockV1/build-block-from-mempool": NO_BUILDING,
  "testing_buildBlockV1/build-block-invalid-transaction": NO_BUILDING,
  "testing_buildBlockV1/build-block-with-transactions": NO_BUILDING,
};

interface Response {
  readonly result?: unknown;
  readonly error?: { readonly code: number };
}

type Answer = (request: string) => Promise<Response>;

/**
 * Replays one test file. Returns the first wrong response together with the expected one, or undefined if all are
 * right.
 */
async function differenceOf(file: string, answer: Answer): Promise<readonly [unknown, unknown] | undefined> {
  const lines = readFileSync(file, "utf8").split("\n");
  // A test marked `speconly` specifies only the shape of the response, and not its values.
  const isExample = lines.some((line) => line.startsWith("// speconly"));
  let request = "";
  for (const line of lines) {
    if (line.startsWith(">> ")) request = line.slice(3);
    if (!line.startsWith("<< ")) continue;
    const wanted = JSON.parse(line.slice(3)) as Response;
    const { result, error } = await answer(request);
    if (error?.code !== wanted.error?.code) return [error, wanted.error];
    if (!isExample && !isDeepStrictEqual(result, wanted.result)) return [result, wanted.result];
  }
  return undefined;
}

test("the guide's figures count all expected failures", () => {
  const guide = readFileSync(new URL("../../../../docs/guides/ethereum.md", import.meta.url), "utf8");
  const figures = /passes (\d+) of the (\d+) \[public .*? and (\d+) of the (\d+) for `eth_simulateV1`/.exec(guide)!;
  const [passed, total, passedSimulations, simulations] = figures.slice(1).map(Number);
  const failures = Object.keys(EXPECTED_FAILURES);
  const failedSimulations = failures.filter((name) => name.startsWith("eth_simulateV1/")).length;
  assert.equal(simulations! - passedSimulations!, failedSimulations);
  assert.equal(total! - passed!, failures.length - failedSimulations);
});

test("the public tests for JSON-RPC pass, except for the expected failures", async (t) => {
  const directory = process.env["QUORATE_EXECUTION_APIS"];
  if (directory === undefined) return t.skip("QUORATE_EXECUTION_APIS is not set: see tests/README.md");
  const client = await importChain(directory);
  const filters = new Filters(client);
  t.after(() => filters.close());
  const send = client.pool.add.bind(client.pool);
  const methods = rpcMethods({ client, send, version: "quorate", peers: () => 0 }, filters);
  const dispatcher = new Dispatcher({ methods, onBug: () => {} });
  const answer = async (request: string): Promise<Response> => {
    return JSON.parse((await dispatcher.answer(request))!) as Response;
  };
  const files = readdirSync(directory, { recursive: true, encoding: "utf8" });
  const names = files.filter((file) => file.endsWith(".io")).map((file) => file.slice(0, -".io".length));
  const missing = Object.keys(EXPECTED_FAILURES).filter((name) => !names.includes(name));
  assert.deepEqual(missing, [], "the directory has the tests that are listed");
  for (const name of names.toSorted()) {
    const reason = EXPECTED_FAILURES[name];
    await t.test(reason === undefined ? name : `${name} fails as expected: ${reason}`, async (subtest) => {
      // These tests trace blocks from before Byzantium. For their receipts, the EVM asks for a state root after each
      // transaction, which our state does not offer. No trace shows that root.
      if (name.startsWith("debug_trace")) {
        subtest.mock.method(WorldState.prototype, "getStateRoot", async () => new Uint8Array(32));
      }
      const difference = await differenceOf(path.join(directory, `${name}.io`), answer);
      if (reason !== undefined) assert.ok(difference, "it passes: remove it from the expected failures");
      else if (difference !== undefined) assert.deepEqual(...difference);
    });
  }
});
