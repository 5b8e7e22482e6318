/**
 * An optional login on top of certificates, for clusters whose members must have both a certificate and a password.
 *
 * Before its part of the handshake, each end sends one frame with a signature. It signs a secret that is derived from
 * this TLS connection (RFC 5705), so the signature cannot be replayed on another connection.
 */

import type { Socket } from "node:net";
import { TLSSocket } from "node:tls";

import { Writer } from "@quorate/kernel";
import { beginFrame, endFrame } from "@quorate/net";

/** Signs messages with this member's password, and checks the signatures of other members. */
export interface PeerLogin {
  sign(message: Uint8Array): Uint8Array;
  verify(message: Uint8Array, signature: Uint8Array): boolean;
}

/** The two ends sign different secrets, so that neither can simply send the other's signature back. */
type End = "dialler" | "acceptor";

export const WRONG_LOGIN = "it has no valid login: its user is unknown here, or its password is wrong";

/** Returns the frame with which this end logs in. */
export function loginFrame(login: PeerLogin, socket: Socket, own: End): Uint8Array {
  const writer = new Writer();
  const start = beginFrame(writer);
  writer.raw(login.sign(secretOf(socket, own)));
  endFrame(writer, start);
  return writer.finish();
}

/** Whether `body` is the login of the other end of this connection. */
export function isLogin(login: PeerLogin, socket: Socket, other: End, body: Uint8Array): boolean {
  return login.verify(secretOf(socket, other), body);
}

function secretOf(socket: Socket, end: End): Uint8Array {
  if (!(socket instanceof TLSSocket)) throw new TypeError("a login needs TLS");
  return socket.exportKeyingMaterial(32, "EXPORTER-quorate-login", Buffer.from(end));
}
