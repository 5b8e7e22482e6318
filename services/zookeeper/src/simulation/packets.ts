/** Encodes and decodes the packets of simulated clients. Requests have no length prefix, but replies have one. */

import type { Operation } from "../client/requests.ts";
import type { Handshake } from "../gateway/handshake.ts";
import { PING_XID, Read } from "../gateway/opcodes.ts";
import { writeSessionId } from "../state/session-id.ts";
import { JuteReader } from "../wire/reader.ts";
import { JuteWriter } from "../wire/writer.ts";

export interface Reply {
  readonly xid: number;
  readonly zxid: number;
  readonly code: number;
  readonly body: JuteReader;
}

/** The reply to a handshake. The session is 0 if it has expired. */
interface ConnectResponse {
  readonly session: number;
  readonly password: string;
  readonly isReadOnly: boolean;
}

const LENGTH_BYTES = 4;
const out = new JuteWriter();

export function handshakePacket(handshake: Omit<Handshake, "hasReadOnlyFlag">): Uint8Array {
  out.int(0);
  out.long(handshake.lastZxid);
  out.int(handshake.timeoutMs);
  writeSessionId(out, handshake.session);
  out.binary(handshake.password);
  out.boolean(handshake.acceptsReadOnly);
  return new Uint8Array(out.take());
}

/**
 * Encodes a request.
 * @param trailer - A number to append after the record, where servers ignore it.
 */
export function requestPacket(xid: number, { op, record }: Operation, trailer?: number): Uint8Array {
  out.int(xid);
  out.int(op);
  out.raw(record);
  if (trailer !== undefined) out.int(trailer);
  return new Uint8Array(out.take());
}

export function pingPacket(): Uint8Array {
  return requestPacket(PING_XID, { op: Read.ping, record: new Uint8Array(0) });
}

export function readConnectResponse(packet: Uint8Array): ConnectResponse {
  const body = new JuteReader(packet, LENGTH_BYTES);
  // Skip the protocol version and the timeout.
  body.int();
  body.int();
  return { session: body.long(), password: body.binary()!, isReadOnly: body.boolean() };
}

export function readReply(packet: Uint8Array): Reply {
  const body = new JuteReader(packet, LENGTH_BYTES);
  return { xid: body.int(), zxid: body.long(), code: body.int(), body };
}
