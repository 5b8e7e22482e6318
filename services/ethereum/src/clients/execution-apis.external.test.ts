/**
 * The conversations of Ethereum's public tests for JSON-RPC (ethereum/execution-apis, `tests`). They are not a part of this
 * repository: `QUORATE_EXECUTION_APIS` names a directory with them.
 */

import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import path from "node:path";
import { test } from "node:test";

import { Dispatcher } from "../rpc/dispatcher.ts";
import { Filters } from "../rpc/filters.ts";
import { rpcMethods } from "../rpc/methods.ts";
import { importChain } from "./imported-chain.fixture.ts";

const DIRECTORY = process.env["QUORATE_EXECUTION_APIS"];
const HOW = `This suite needs data from outside:
  git clone --depth 1 https://github.com/ethereum/execution-apis DIR
  QUORATE_EXECUTION_APIS=DIR/tests npm run test:full -- execution-apis`;
const SIMULATIONS = "eth_simulateV1";

interface Response {
  readonly result?: unknown;
  readonly error?: { readonly code: number };
}

type Answer = (request: string) => Promise<Response>;

/** Whether all answers of a conversation are as expected. */
async function passes(file: string, answer: Answer): Promise<boolean> {
  const lines = readFileSync(file, "utf8").split("\n");
  // Then only the form of the answer is given.
  const isExample = lines.some((line) => line.startsWith("// speconly"));
  let request = "";
  for (const line of lines) {
    if (line.startsWith(">> ")) request = line.slice(3);
    if (!line.startsWith("<< ")) continue;
    const wanted = JSON.parse(line.slice(3)) as Response;
    const { result, error } = await answer(request);
    if (error?.code !== wanted.error?.code) return false;
    if (!isExample && !isSame(result, wanted.result)) return false;
  }
  return true;
}

function isSame(a: unknown, b: unknown): boolean {
  try {
    assert.deepEqual(a, b);
    return true;
  } catch {
    return false;
  }
}

test("most of the public tests for JSON-RPC pass", async () => {
  const directory = DIRECTORY ?? assert.fail(HOW);
  const client = await importChain(directory);
  const filters = new Filters(client);
  const send = client.pool.add.bind(client.pool);
  const methods = rpcMethods({ client, send, version: "quorate", peers: () => 0 }, filters);
  const dispatcher = new Dispatcher({ methods, onBug: () => {} });
  const answer = async (request: string): Promise<Response> => {
    return JSON.parse((await dispatcher.answer(request, ""))!) as Response;
  };
  const passed = { simulations: 0, others: 0 };
  const failed: string[] = [];
  const folders = readdirSync(directory, { withFileTypes: true }).filter((each) =>
    each.isDirectory(),
  );
  for (const { name } of folders) {
    for (const file of readdirSync(path.join(directory, name))) {
      const isPassed = await passes(path.join(directory, name, file), answer);
      if (!isPassed) failed.push(`${name}/${file}`);
      else if (name === SIMULATIONS) passed.simulations++;
      else passed.others++;
    }
  }
  filters.close();
  const report = `${JSON.stringify(passed)}\n${failed.join("\n")}`;
  if (process.env["QUORATE_REPORT"] !== undefined) console.log(report);
  assert.ok(passed.others >= 125 && passed.simulations >= 85, report);
});
