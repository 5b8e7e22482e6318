/**
 * A shortcut for the most common request of all: an `eth_call` that only reads a contract. Such a call pays no fee and
 * needs no receipt, so it goes straight to the EVM. Creating a transaction for it and settling that transaction would
 * take about as long as the call itself.
 */

import type { ExecResult } from "@ethereumjs/evm";
import type { VM } from "@ethereumjs/vm";

import { type Message, type MessageRun, runMessage } from "./message.ts";

/** The fields that a message may have if it is to take the shortcut. */
const PLAIN_FIELDS = new Set(["from", "to", "data", "gas"]);

/**
 * Executes a message like {@link runMessage}, but returns only the EVM's result.
 * @throws MessageRefused if the message is invalid.
 */
export async function runForOutput(vm: VM, message: Message, run: MessageRun): Promise<ExecResult> {
  const { from, to, data = new Uint8Array(0) } = message;
  const { block, gas, rules, onMessage } = run;
  const isPlain = Object.entries(message).every(
    ([name, value]) => value === undefined || value === false || PLAIN_FIELDS.has(name),
  );
  // Calldata is priced in tokens: one for a zero byte, and four for any other (EIP-7623).
  const tokens = BigInt(data.reduce((sum, byte) => sum + (byte === 0 ? 1 : 4), 0));
  const minimum = rules.param("txGas") + tokens * rules.param("totalCostFloorPerToken");
  if (!isPlain || to === undefined || gas < minimum) {
    return (await runMessage(vm, message, run)).execResult;
  }
  const gasLimit = gas - rules.param("txGas") - tokens * rules.param("txDataZeroGas");
  const { evm } = vm;
  // A transaction begins with these addresses already accessed (EIP-2929, EIP-3651).
  for (const address of evm.precompiles.keys()) evm.journal.addAlwaysWarmAddress(address);
  for (const address of [from, to, block.header.coinbase]) evm.journal.addAlwaysWarmAddress(address.toString());
  if (onMessage !== undefined) evm.events?.on("beforeMessage", onMessage);
  try {
    return (await evm.runCall({ block, caller: from, to, data, gasLimit })).execResult;
  } finally {
    if (onMessage !== undefined) evm.events?.off("beforeMessage", onMessage);
    evm.journal.cleanJournal();
  }
}
