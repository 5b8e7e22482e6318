/**
 * Session ids. The protocol gives them 64 bits. Our own ids fit into a JavaScript number, but a session that was
 * imported from Apache ZooKeeper has its server's number in the highest byte, and its client knows it only by that id.
 */

import { type Codec, MalformedInput, uint } from "@quorate/kernel";

import type { JuteReader } from "../wire/reader.ts";
import type { JuteWriter } from "../wire/writer.ts";

/**
 * An unsigned 64-bit session id. It is a number whenever that is exact, and a bigint only above that. So each id has
 * one form, and works with `===` and as the key of a map.
 */
export type SessionId = number | bigint;

/** A variable-length integer of up to this many bytes always fits into a number. */
const SHORT_BYTES = 7;

/** Builds an id from its upper and lower 32 bits, which may be signed. */
export function sessionIdOf(high: number, low: number): SessionId {
  return normalized((BigInt(high >>> 0) << 32n) | BigInt(low >>> 0));
}

/** Formats a session id as ZooKeeper prints it. */
export function hex(session: SessionId): string {
  return `0x${session.toString(16)}`;
}

export function readSessionId(input: JuteReader): SessionId {
  return sessionIdOf(input.int(), input.int());
}

export function writeSessionId(out: JuteWriter, id: SessionId): void {
  if (typeof id === "number") return out.long(id);
  out.int(Number(id >> 32n));
  out.int(Number(id & 0xffff_ffffn));
}

/** Encodes an id in the log and in snapshots. It is the encoding of `uint`, continued up to 64 bits. */
export const sessionIdCodec: Codec<SessionId> = {
  write(writer, id) {
    if (typeof id === "number") return uint.write(writer, id);
    let rest = id;
    for (; rest >= 0x80n; rest >>= 7n) writer.byte(Number(rest & 0x7fn) | 0x80);
    writer.byte(Number(rest));
  },
  read(reader) {
    const { bytes, offset } = reader;
    for (let i = 0; i < SHORT_BYTES; i++) if (bytes[offset + i]! < 0x80) return uint.read(reader);
    let id = 0n;
    for (let shift = 0n; shift < 64n; shift += 7n) {
      const byte = reader.byte();
      id |= BigInt(byte & 0x7f) << shift;
      if (byte < 0x80) return normalized(BigInt.asUintN(64, id));
    }
    throw new MalformedInput("a session id has more than 64 bits");
  },
};

function normalized(id: bigint): SessionId {
  return id <= Number.MAX_SAFE_INTEGER ? Number(id) : id;
}
