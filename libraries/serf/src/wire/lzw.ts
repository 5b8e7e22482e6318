/**
 * LZW as memberlist uses it: Go's `compress/lzw` with the least significant bit
 * first and literals of 8 bits (the GIF variant of Welch's algorithm, 1984).
 * Codes have 9 to 12 bits; 256 clears the table, 257 ends the data. The encoder
 * clears the table when it is full.
 *
 * There is no maintained library for this variant: those on npm write the most
 * significant bit first (TIFF, PDF) or pack codes into UTF-16.
 */

import { MalformedInput, Writer } from "@quorate/kernel";

const CLEAR = 256;
const END = 257;
const FIRST_WIDTH = 9;
const LAST_WIDTH = 12;
const CODES = 1 << LAST_WIDTH;
const NONE = -1;

/** Slots of the encoder's hash table: a power of two, four times the number of codes. */
const SLOTS = 1 << 14;
/**
 * The encoder's hash table. In each entry, the upper 20 bits are the key: a code and the byte after it. The lower 12
 * bits are the code for that pair. 0 marks a free slot.
 */
const table = new Uint32Array(SLOTS);

/** The output of both directions. It is reused, because growing a new buffer costs more than filling it. */
const output = new Writer();

/** Compresses data. The result may be longer than `input`. */
export function compress(input: Uint8Array): Uint8Array {
  output.length = 0;
  const bits = new BitWriter();
  let next = END;
  let width = FIRST_WIDTH;
  let code = NONE;
  table.fill(0);
  bits.put(CLEAR, width);
  for (let i = 0; i < input.length; i++) {
    const byte = input[i]!;
    if (code === NONE) {
      code = byte;
      continue;
    }
    const key = (code << 8) | byte;
    const slot = slotOf(key);
    if (table[slot] !== 0) {
      code = table[slot]! & (CODES - 1);
      continue;
    }
    bits.put(code, width);
    code = byte;
    next++;
    if (next === 1 << width) width++;
    if (next < CODES - 1) {
      table[slot] = (key << LAST_WIDTH) | next;
      continue;
    }
    bits.put(CLEAR, width);
    table.fill(0);
    next = END;
    width = FIRST_WIDTH;
  }
  if (code !== NONE) {
    bits.put(code, width);
    next++;
    // On reading the last code, the decoder adds one more table entry, which may make it widen its codes or clear its
    // table. Do the same here, so that the end code has the width that the decoder expects.
    if (next === 1 << width) width++;
    if (next === CODES - 1) {
      bits.put(CLEAR, width);
      width = FIRST_WIDTH;
    }
  }
  bits.put(END, width);
  return bits.finish();
}

/** The slot of `key`, or a free one for it. */
function slotOf(key: number): number {
  let slot = ((key >>> 6) ^ (key * 0x9e5)) & (SLOTS - 1);
  while (table[slot] !== 0 && table[slot]! >>> LAST_WIDTH !== key) slot = (slot + 1) & (SLOTS - 1);
  return slot;
}

class BitWriter {
  private held = 0;
  private count = 0;

  put(value: number, width: number): void {
    this.held |= value << this.count;
    this.count += width;
    while (this.count >= 8) {
      output.byte(this.held & 0xff);
      this.held >>>= 8;
      this.count -= 8;
    }
  }

  finish(): Uint8Array {
    if (this.count > 0) output.byte(this.held & 0xff);
    return output.finish();
  }
}

/**
 * The decoder's tables. Each code stands for the bytes of a shorter code (its prefix), followed by one more byte (its
 * suffix).
 */
const prefixes = new Uint16Array(CODES);
const suffixes = new Uint8Array(CODES);
const chain = new Uint8Array(CODES);

/** A limit on decompression: how many more bytes the received data may expand to. */
export interface ExpansionBudget {
  left: number;
}

/**
 * Expands compressed data. Its output counts against the budget, also when it fails.
 *
 * @throws MalformedInput if the data is damaged or exceeds the budget.
 */
export function decompress(input: Uint8Array, budget: ExpansionBudget): Uint8Array {
  output.length = 0;
  try {
    return expand(input, budget.left);
  } finally {
    budget.left -= output.length;
  }
}

function expand(input: Uint8Array, limit: number): Uint8Array {
  let held = 0;
  let count = 0;
  let at = 0;
  let next = END;
  let width = FIRST_WIDTH;
  let last = NONE;

  for (;;) {
    while (count < width) {
      if (at === input.length) throw new MalformedInput("compressed data ends early");
      held |= input[at++]! << count;
      count += 8;
    }
    const code = held & ((1 << width) - 1);
    held >>>= width;
    count -= width;

    if (code === END) return output.finish();
    if (code === CLEAR) {
      next = END;
      width = FIRST_WIDTH;
      last = NONE;
      continue;
    }
    if (code > next) throw new MalformedInput("compressed data is damaged");

    // Expand the code into its bytes by following its chain of prefixes. This yields the bytes in reverse order, so
    // `chain` is filled from its end.
    let start = CODES;
    let link = code;
    if (code === next && last !== NONE) {
      // LZW's special case: the code is the one that is just being defined. It stands for the previous code's bytes,
      // followed by the first of those bytes.
      link = last;
      while (link >= CLEAR) link = prefixes[link]!;
      chain[--start] = link;
      link = last;
    }
    while (link >= CLEAR) {
      chain[--start] = suffixes[link]!;
      link = prefixes[link]!;
    }
    chain[--start] = link;
    if (output.length + CODES - start > limit) {
      output.length = limit;
      throw new MalformedInput("expands beyond the limit");
    }
    // Most codes stand for a few bytes, which a loop copies faster than a view could be made.
    output.reserve(CODES - start);
    while (start < CODES) output.bytes[output.length++] = chain[start++]!;

    if (last !== NONE) {
      prefixes[next] = last;
      suffixes[next] = link;
    }
    last = code;
    next++;
    if (next < 1 << width) continue;
    if (width < LAST_WIDTH) width++;
    else {
      // The table is full and was not cleared: no further codes are defined.
      last = NONE;
      next--;
    }
  }
}
