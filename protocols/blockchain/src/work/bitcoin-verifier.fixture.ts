/** Verifies headers of Bitcoin, in their own format of 80 bytes, by the rules of {@link nextWorkState}. */

import { firstWorkState, nextWorkState } from "./rules.ts";
import type { WorkState } from "../state.ts";
import { BITCOIN, targetOf } from "./targets.ts";

const HEADER_BYTES = 80;

/**
 * The state after a chain of headers.
 *
 * @param headers - Consecutive, without gaps.
 * @param sha256d - SHA-256, applied twice.
 * @param before - The state before the first header; without it, that is the first block of the chain.
 * @throws RangeError that names the height of the first wrong header, and its fault.
 */
export function verifyBitcoinHeaders(
  headers: Uint8Array,
  sha256d: (bytes: Uint8Array) => Uint8Array,
  before?: WorkState,
): WorkState {
  let state = before;
  let parent: bigint | undefined;
  for (let at = 0; at < headers.length; at += HEADER_BYTES) {
    const header = headers.subarray(at, at + HEADER_BYTES);
    const timestamp = Number(numberAt(header, 68, 4));
    const bits = Number(numberAt(header, 72, 4));
    const hash = numberAt(sha256d(header), 0, 32);
    const next =
      state === undefined ? firstWorkState({ timestamp, bits }) : nextWorkState(state, { timestamp, bits }, BITCOIN);
    const height = state === undefined ? 0 : state.height + 1;
    if (typeof next === "string") throw new RangeError(`header ${height}: ${next}`);
    if (parent !== undefined && numberAt(header, 4, 32) !== parent) {
      throw new RangeError(`header ${height}: its parent is another one`);
    }
    if (hash > targetOf(bits)!) throw new RangeError(`header ${height}: its hash is above the target`);
    state = next;
    parent = hash;
  }
  if (state === undefined) throw new RangeError("there are no headers");
  return state;
}

/** Reads a little-endian number. */
function numberAt(bytes: Uint8Array, offset: number, length: number): bigint {
  let value = 0n;
  for (let i = offset + length - 1; i >= offset; i--) value = value * 256n + BigInt(bytes[i]!);
  return value;
}
