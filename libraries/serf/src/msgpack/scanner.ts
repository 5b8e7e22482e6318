/**
 * Finds the end of a MessagePack value that arrives in pieces. Each byte is read
 * once, and nested values need no stack.
 */

import { MalformedInput } from "@quorate/kernel";

/** The layout of the value that follows each type byte from 0xc0 to 0xdf. */
type Shape = readonly [
  kind: "fixed" | "counted" | "array" | "map" | "none",
  /** Size in bytes of the value if it is `fixed`, and otherwise of its length field. */
  width: number,
  /**
   * Number of bytes that the value has beyond what its length field says. This is 1 for extension values, which have an
   * extra type byte.
   */
  extra?: number,
];

// oxfmt-ignore
const SHAPES: readonly Shape[] = [
  ["fixed", 0], ["none", 0], ["fixed", 0], ["fixed", 0], // nil, unused, false, true
  ["counted", 1], ["counted", 2], ["counted", 4], // bytes
  ["counted", 1, 1], ["counted", 2, 1], ["counted", 4, 1], // extensions
  ["fixed", 4], ["fixed", 8], // floats
  ["fixed", 1], ["fixed", 2], ["fixed", 4], ["fixed", 8], // unsigned
  ["fixed", 1], ["fixed", 2], ["fixed", 4], ["fixed", 8], // signed
  ["fixed", 2], ["fixed", 3], ["fixed", 5], ["fixed", 9], ["fixed", 17], // short extensions
  ["counted", 1], ["counted", 2], ["counted", 4], // text
  ["array", 2], ["array", 4],
  ["map", 2], ["map", 4],
];

export class ValueScanner {
  /** Position up to which the input has been scanned. Once the value is complete, this is its end. */
  offset: number;
  /** Number of values, including nested ones, that are still to be scanned. */
  private due = 1;

  constructor(offset: number) {
    this.offset = offset;
  }

  /**
   * Continues scanning where the last call stopped.
   * @param bytes - The same bytes as in the last call, plus any received since.
   * @param length - Number of bytes received so far.
   * @returns Whether the value is complete.
   * @throws MalformedInput
   */
  scan(bytes: Uint8Array, length: number): boolean {
    while (this.due > 0) {
      if (this.offset >= length) return false;
      const head = bytes[this.offset]!;
      let size = 1;
      let inner = 0;
      if (head < 0x80 || head >= 0xe0) size = 1;
      else if (head < 0x90) inner = 2 * (head & 0x0f);
      else if (head < 0xa0) inner = head & 0x0f;
      else if (head < 0xc0) size = 1 + (head & 0x1f);
      else {
        const [kind, width, extra = 0] = SHAPES[head - 0xc0]!;
        if (kind === "none") throw new MalformedInput("an invalid head");
        size = 1 + width + extra;
        if (kind !== "fixed") {
          if (this.offset + 1 + width > length) return false;
          const count = bigEndian(bytes, this.offset + 1, width);
          if (kind === "counted") size += count;
          else inner = kind === "map" ? 2 * count : count;
        }
      }
      if (this.offset + size > length) return false;
      this.offset += size;
      this.due += inner - 1;
    }
    return true;
  }
}

function bigEndian(bytes: Uint8Array, at: number, width: number): number {
  let value = 0;
  for (let i = 0; i < width; i++) value = value * 0x100 + bytes[at + i]!;
  return value;
}
