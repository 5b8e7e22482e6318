/**
 * Implements Solidity's `console.log`, as provided by Hardhat and forge-std. Those libraries call a fixed address that
 * has no code, and the call's selector identifies the argument types.
 */

import type { Message } from "@ethereumjs/evm";
import { bytesToBigInt, bytesToHex, hexToBytes, toChecksumAddress } from "@ethereumjs/util";

import { keccak256 } from "../execution/hashing.ts";

const CONSOLE = hexToBytes("0x000000000000000000636f6e736f6c652e6c6f67");
const WORD = 32;

/** Maps each `console.log` selector to its argument types. It is computed on first use. */
let signatures: ReadonlyMap<string, readonly string[]> | undefined;

export class ConsoleLog {
  isEnabled = true;
  private readonly print: (line: string) => void;

  constructor(print: (line: string) => void) {
    this.print = print;
  }

  readonly onMessage = (message: Message): void => {
    const line = this.isEnabled ? lineOf(message) : undefined;
    if (line !== undefined) this.print(line);
  };
}

/** Returns the line that an EVM call prints, or undefined if it is not a call to `console.log`. */
function lineOf({ to, data }: Message): string | undefined {
  if (to === undefined || Buffer.compare(to.bytes, CONSOLE) !== 0) return undefined;
  signatures ??= allSignatures();
  const types = signatures.get(bytesToHex(data.subarray(0, 4)));
  if (types === undefined) return undefined;
  const values = types.map((type, i) => decode(type, data.subarray(4), i * WORD));
  if (types[0] !== "string" || types.length === 1) return values.join(" ");
  const format = values.shift()!;
  const first = format.replaceAll(/%[sdiox%]/g, (mark) => {
    if (mark === "%%") return "%";
    const value = values.shift() ?? mark;
    return mark === "%x" && /^\d+$/.test(value) ? `0x${BigInt(value).toString(16)}` : value;
  });
  return [first, ...values].join(" ");
}

function allSignatures(): ReadonlyMap<string, readonly string[]> {
  const single = ["int256", "bytes", ...Array.from({ length: WORD }, (_, i) => `bytes${i + 1}`)];
  const all = [[], ["string", "int256"], ...single.map((type) => [type])];
  let lists: string[][] = [[]];
  for (let count = 1; count <= 4; count++) {
    lists = lists.flatMap((list) => ["uint256", "string", "bool", "address"].map((type) => list.concat(type)));
    all.push(...lists);
  }
  const bySelector = new Map<string, readonly string[]>();
  for (const types of all) {
    const signature = `log(${types.join()})`;
    // Older releases of Hardhat and forge-std compute their selectors from `uint` and `int`, so accept those spellings
    // too.
    for (const text of [signature, signature.replaceAll("int256", "int")]) {
      bySelector.set(bytesToHex(keccak256(Buffer.from(text)).subarray(0, 4)), types);
    }
  }
  return bySelector;
}

/**
 * Decodes one ABI-encoded argument as text. It tolerates truncated data, so that logging can never make a call fail.
 */
function decode(type: string, data: Uint8Array, at: number): string {
  const numberAt = (offset: number): bigint => bytesToBigInt(data.subarray(offset, offset + WORD));
  const value = numberAt(at);
  switch (type) {
    case "uint256":
      return String(value);
    case "int256":
      return String(BigInt.asIntN(256, value));
    case "bool":
      return String(value !== 0n);
    case "address":
      return toChecksumAddress(`0x${BigInt.asUintN(160, value).toString(16).padStart(40, "0")}`);
    case "string":
    case "bytes": {
      const start = Number(value) + WORD;
      const bytes = data.subarray(start, start + Number(numberAt(Number(value))));
      return type === "bytes" ? bytesToHex(bytes) : Buffer.from(bytes).toString();
    }
    default:
      return bytesToHex(data.subarray(at, at + Number(type.slice("bytes".length))));
  }
}
