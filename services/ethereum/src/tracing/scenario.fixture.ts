/** A transaction that produces every kind of call frame. It can be run on any development node. */

import assert from "node:assert/strict";

import { alice, call } from "../clients/node.fixture.ts";
import type { Hex } from "../execution/transactions.ts";

const at = (byte: string): Hex => `0x${byte.repeat(20)}`;
export const ACCOUNTS = {
  main: at("a0"),
  library: at("a1"),
  reader: at("a2"),
  failing: at("a3"),
  mortal: at("a4"),
  heir: at("a5"),
} as const;
const { main, library, reader, failing, mortal, heir } = ACCOUNTS;

/**
 * Returns the bytecode for a call instruction with no data and 100,000 gas.
 * @param value - The wei to send, as two hex digits.
 */
function send(opcode: string, to: Hex, value?: string): string {
  return `5f5f5f5f${value === undefined ? "" : `60${value}`}73${to.slice(2)}620186a0${opcode}50`;
}

/** Returns the bytecode for a LOG1 of the first two bytes of memory. */
const log = (topic: string): string => `60${topic}60025fa1`;

const CODE = {
  [main]: [
    // Slot 0 changes from 7 to 0, slot 1 from 0 to 5; slot 2 is only read.
    "5f5f55 6005600155 60025450",
    log("01"),
    send("f4", library),
    send("f2", library, "00"),
    send("fa", reader),
    send("f1", failing, "00"),
    send("f1", mortal, "03"),
    // A CALL that forwards all gas, and tries to send more ether than the contract has.
    send("f1", heir, "ff").replace("620186a0", "5a"),
    // A CREATE2 with empty code.
    "5f5f5f5ff550",
    log("04"),
  ].join(""),
  [library]: log("02"),
  // This contract is called by STATICCALL. It makes a CALL to a precompiled contract, and returns one byte.
  [reader]: `${send("f1", `0x${"4".padStart(40, "0")}`, "00")}60015ff3`,
  [failing]: `${log("03")}${send("f4", library)}5f5ffd`,
  [mortal]: `73${heir.slice(2)}ff`,
};

/**
 * Sets up the contracts, and sends the transaction.
 * @returns a function that traces the transaction.
 */
export async function runScenario(url: string): Promise<(options: object) => Promise<unknown>> {
  const ask = async (method: string, ...params: readonly unknown[]): Promise<unknown> => {
    const { result, error } = await call(url, method, ...params);
    assert.equal(error, undefined);
    return result;
  };
  for (const [address, code] of Object.entries(CODE)) {
    await ask("hardhat_setCode", address, `0x${code.replaceAll(" ", "")}`);
  }
  await ask("hardhat_setStorageAt", main, "0x0", `0x${"7".padStart(64, "0")}`);
  await ask("hardhat_setBalance", mortal, "0x4");
  await ask("evm_setAutomine", false);
  await ask("evm_mine");
  await ask("hardhat_setNextBlockBaseFeePerGas", "0x10");
  const transaction = { from: alice.address, to: main, value: "0xa", gas: "0xf4240", gasPrice: "0x77359400" };
  const hash = await ask("eth_sendTransaction", transaction);
  await ask("evm_mine");
  return (options) => ask("debug_traceTransaction", hash, options);
}
