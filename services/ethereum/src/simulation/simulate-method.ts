/** Implements `eth_simulateV1`, which runs calls in a sequence of simulated blocks without changing the chain. */

import { bytesToHex } from "@ethereumjs/util";

import { numberOf } from "../chain/executed-block.ts";
import type { Hex } from "../execution/transactions.ts";
import type { ExecutionClient } from "../execution-client.ts";
import { stateBlock } from "../rpc/block-parameter.ts";
import { asRpcError, CALL_GAS } from "../rpc/calls.ts";
import { reverted } from "../rpc/errors.ts";
import { formatBlock, formatLog, hex } from "../rpc/format.ts";
import type { Methods, RpcNode } from "../rpc/method.ts";
import { options, required } from "../rpc/parameters.ts";
import { ERROR_CODES } from "./error-codes.ts";
import { planBlocks } from "./plan.ts";
import { type SimulatedBlock, type SimulatedCall, Simulation } from "./simulation.ts";

const OPTIONS = ["blockStateCalls", "returnFullTransactions", "traceTransfers", "validation"];

export function simulateMethod({ client }: RpcNode): Methods {
  return {
    eth_simulateV1: async ([given, reference]) => {
      const payload = options(required([given], 0), "simulation", OPTIONS);
      const full = payload["returnFullTransactions"] === true;
      const blocks = await simulate(client, payload, reference);
      return blocks.map((block) => {
        return Object.assign({}, formatBlock(block.executed, { full }), { calls: formatCalls(block) });
      });
    },
  };
}

async function simulate(
  client: ExecutionClient,
  payload: Readonly<Record<string, unknown>>,
  reference: unknown,
): Promise<readonly SimulatedBlock[]> {
  const base = await stateBlock(client, reference);
  const planned = planBlocks(payload["blockStateCalls"], base.block.header);
  const hashes = new Map<number, Hex>([[numberOf(base), base.hash]]);
  const chosen = {
    rules: client.callRulesIn(base.block),
    validation: payload["validation"] === true,
    traceTransfers: payload["traceTransfers"] === true,
    gas: CALL_GAS,
  };
  try {
    return await client.simulate(base, hashes, async (vm) => {
      const simulation = new Simulation(vm, chosen);
      const blocks: SimulatedBlock[] = [];
      for (const each of planned) {
        const block = await simulation.run(blocks.at(-1)?.executed ?? base, each);
        blocks.push(block);
        hashes.set(numberOf(block.executed), block.executed.hash);
      }
      return blocks;
    });
  } catch (error) {
    throw asRpcError(error);
  }
}

function formatCalls({ executed, calls }: SimulatedBlock): readonly unknown[] {
  let logIndex = 0;
  return calls.map((call, index) => {
    const { totalGasSpent, execResult } = call.result;
    const { exceptionError, returnValue } = execResult;
    const hasFailed = exceptionError !== undefined;
    return {
      returnData: hasFailed ? "0x" : bytesToHex(returnValue),
      logs: call.logs.map((log) => formatLog(log, executed, index, logIndex++)),
      gasUsed: hex(totalGasSpent),
      maxUsedGas: hex(call.highestGas),
      status: hasFailed ? "0x0" : "0x1",
      ...(hasFailed && { error: errorOf(call) }),
    };
  });
}

function errorOf({ result: { execResult } }: SimulatedCall): unknown {
  const { exceptionError, returnValue } = execResult;
  if (exceptionError?.error !== "revert") {
    return { code: ERROR_CODES.execution, message: exceptionError?.error };
  }
  const { code, message, data } = reverted(returnValue);
  return { code, message, data };
}
