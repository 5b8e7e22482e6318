/** The data of a seal: it ends one generation of a virtual log and names the engine of the next. */

import { bytes, decode, encode, MalformedInput, struct, text, uint } from "@quorate/kernel";

import type { Entry } from "../log/entry.ts";

export interface Move {
  /**
   * The number of the generation to end. Each engine switch increments that number, so a repeated request cannot cause
   * a second switch.
   */
  readonly from: number;
  /** The engine of the next generation. */
  readonly to: string;
}

const MAGIC = "quorate:move";

const moveCodec = struct<{ readonly magic: Uint8Array } & Move>({ magic: bytes, from: uint, to: text });

export function writeMove({ from, to }: Move): Uint8Array {
  const magic = Uint8Array.from(MAGIC, (character) => character.charCodeAt(0));
  return encode(moveCodec, { magic, from, to });
}

/** Decodes a seal's data as a move to another engine. Returns `undefined` if the seal is not a move. */
export function readMove(data: Uint8Array): Move | undefined {
  try {
    const { magic, from, to } = decode(moveCodec, data);
    return String.fromCharCode(...magic) === MAGIC ? { from, to } : undefined;
  } catch (error) {
    if (error instanceof MalformedInput) return undefined;
    throw error;
  }
}

/** Turns the entry that orders an engine switch into a no-op, so that the layer above does not notice the switch. */
export function asNoop({ term }: Pick<Entry, "term">): Entry {
  return { term, kind: "noop", data: new Uint8Array(0) };
}
