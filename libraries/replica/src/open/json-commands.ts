/** The default encoding of commands. */

import { jsonCopy } from "@quorate/kernel";

import type { CommandCodec } from "./machine.ts";

/** Small commands share a buffer of this size, because allocating one costs more than encoding the command. */
const POOL_BYTES = 64 << 10;
/** UTF-8 needs at most this many bytes for each UTF-16 code unit of a string. */
const BYTES_PER_UNIT = 3;

const [encoder, decoder] = [new TextEncoder(), new TextDecoder()];
let pool = new ArrayBuffer(0);
let used = 0;

/**
 * Encodes commands as JSON. It rejects values that JSON would change, such as a `Date`, because `apply` would then
 * receive something other than its type promises.
 */
export const jsonCommands: CommandCodec<unknown> = {
  encode(command) {
    if (command === undefined) throw new TypeError("command is undefined, which JSON does not preserve");
    const json = JSON.stringify(jsonCopy(command, ["command"]));
    const maxBytes = BYTES_PER_UNIT * json.length;
    if (maxBytes > POOL_BYTES / 4) return encoder.encode(json);
    if (used + maxBytes > pool.byteLength) [pool, used] = [new ArrayBuffer(POOL_BYTES), 0];
    const { written } = encoder.encodeInto(json, new Uint8Array(pool, used));
    used += written;
    return new Uint8Array(pool, used - written, written);
  },
  decode: (bytes): unknown => JSON.parse(decoder.decode(bytes)),
};
