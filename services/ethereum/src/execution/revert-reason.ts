/** Decodes the reason for a revert, which Solidity encodes as `Error(string)` or `Panic(uint256)`. */

import { bytesToBigInt, bytesToHex } from "@ethereumjs/util";

const ERROR = "0x08c379a0";
const PANIC = "0x4e487b71";
const WORD = 32;
/** The meanings of Solidity's panic codes. */
const PANICS: Readonly<Record<string, string>> = {
  0x00: "generic panic",
  0x01: "assert(false)",
  0x11: "arithmetic underflow or overflow",
  0x12: "division or modulo by zero",
  0x21: "enum overflow",
  0x22: "invalid encoded storage byte array accessed",
  0x31: "out-of-bounds array access; popping on an empty array",
  0x32: "out-of-bounds access of an array or bytesN",
  0x41: "out of memory",
  0x51: "uninitialized function",
};

/**
 * Returns the reason for a revert. It is undefined for a custom error, which can only be decoded with the contract's
 * ABI.
 */
export function revertReason(output: Uint8Array): string | undefined {
  const selector = bytesToHex(output.subarray(0, 4));
  const words = output.subarray(4);
  if (selector === PANIC && words.length === WORD) {
    const code = bytesToBigInt(words);
    return PANICS[code.toString()] ?? `unknown panic code: 0x${code.toString(16)}`;
  }
  if (selector !== ERROR || words.length < 2 * WORD) return undefined;
  const length = Number(bytesToBigInt(words.subarray(WORD, 2 * WORD)));
  const text = words.subarray(2 * WORD, 2 * WORD + length);
  return text.length === length ? Buffer.from(text).toString("utf8") : undefined;
}
