/**
 * Explains why a TLS handshake failed. Node and OpenSSL report the alert, the function and the
 * line; operators need to know which certificate is wrong, and why. "It" in these texts is the
 * other end of the connection.
 */

import { isError } from "@quorate/kernel";
import { Socket } from "node:net";
import { type Server, TLSSocket } from "node:tls";

import { unmapped } from "./address.ts";

/** Explanations for a connection that the other end closed without answering. */
export const CLOSED_WITHOUT_ANSWER = {
  plain: "it closed the connection without an answer, as a port that requires TLS does",
  tls: "it closed the connection after the TLS handshake: it has stopped, or it rejects this end's certificate and has logged why",
} as const;

/**
 * Explains that the other end closed the connection in the middle of the TLS handshake. That need not be a TLS problem,
 * because the other process may simply have been killed.
 */
export const CLOSED_IN_HANDSHAKE = "it closed the connection during the TLS handshake";

/** The other end started a TLS handshake at a port without TLS. */
export const NOT_TLS_HERE = "it uses TLS, which is not configured here";

export const REVOKED = "its certificate was revoked";

/** The code for an error from `checkServerIdentity` whose message can be shown as it is. */
export const NOT_ALLOWED = "ERR_TLS_CERT_NOT_ALLOWED";

/**
 * Explanations for the ways in which the other end's certificate can fail verification, keyed by OpenSSL's error names.
 */
const CHECKED: Readonly<Record<string, string>> = {
  CERT_HAS_EXPIRED: "its certificate has expired",
  CERT_NOT_YET_VALID: "its certificate is not valid yet (or a clock is wrong)",
  CERT_REVOKED: REVOKED,
  INVALID_PURPOSE: "its certificate is not valid for this end of a connection",
};
const UNTRUSTED = "its certificate is not signed by a CA that is trusted here";
const UNSIGNED =
  /^(DEPTH_ZERO_SELF_SIGNED_CERT|SELF_SIGNED_CERT_IN_CHAIN|UNABLE_TO_(GET_ISSUER_CERT(_LOCALLY)?|VERIFY_LEAF_SIGNATURE)|CERT_SIGNATURE_FAILURE|CERT_UNTRUSTED|INVALID_CA)$/;

/** Explanations for failed handshakes, matched against the end of Node's error code. */
const FAILED: readonly (readonly [RegExp, string])[] = [
  [/_ALERT_CERTIFICATE_REQUIRED$/, "it requires a certificate, but got none"],
  [/_ALERT_CERTIFICATE_EXPIRED$/, "it reports that this end's certificate has expired"],
  [/_ALERT_UNKNOWN_CA$/, "it does not trust the CA that signed this end's certificate"],
  [
    /_ALERT_(BAD_CERTIFICATE|CERTIFICATE_UNKNOWN|CERTIFICATE_REVOKED|UNSUPPORTED_CERTIFICATE)$/,
    "it does not accept this end's certificate",
  ],
  [/_PEER_DID_NOT_RETURN_A_CERTIFICATE$/, "it must present a certificate, but has none"],
  [/_ALERT_NO_APPLICATION_PROTOCOL$/, "it uses TLS, but a different protocol: is this the right port?"],
  [/_(WRONG_VERSION_NUMBER|HTTP_REQUEST|PACKET_LENGTH_TOO_LONG)$/, "it does not use TLS"],
  [/_(UNSUPPORTED_PROTOCOL|ALERT_PROTOCOL_VERSION)$/, "it supports no TLS version that is supported here"],
  [/_ALERT_HANDSHAKE_FAILURE$/, "it found no common parameters, or requires a certificate"],
  [/_ALERT_UNKNOWN_PSK_IDENTITY$/, "it does not accept this end's user"],
  [/_PSK_IDENTITY_NOT_FOUND$/, "its user is not configured here"],
  // With different pre-shared keys, the first encrypted message of the handshake cannot be decrypted.
  [/_ALERT_BAD_RECORD_MAC$/, "it received damaged data, or does not accept this end's password"],
  [/_DECRYPTION_FAILED_OR_BAD_RECORD_MAC$/, "its data is damaged, or its password is wrong"],
];

/**
 * Explains a failure of TLS; undefined if TLS was not the reason.
 *
 * @param error - The error of the socket, request or server.
 * @param socket - The connection, if a server reports the error. It contains the reason why a
 * client's certificate was rejected.
 */
export function tlsFault(error: unknown, socket?: unknown): string | undefined {
  // Node's types say that `authorizationError` is an `Error`, but it really holds a code.
  const refused: unknown = socket instanceof TLSSocket ? socket.authorizationError : undefined;
  const code = codeOf(refused) || codeOf(error);
  if (code === "ERR_TLS_CERT_ALTNAME_INVALID") return wrongName(error);
  if (code === NOT_ALLOWED && isError(error)) return error.message;
  const checked = CHECKED[code] ?? (UNSIGNED.test(code) ? UNTRUSTED : undefined);
  return checked ?? FAILED.find(([pattern]) => pattern.test(code))?.[1];
}

/**
 * Handshakes that one host abandons within this time count as a single event. They probably belong to one killed
 * process that had several connections.
 */
const SAME_END_MS = 200;
/** If a host abandons a second TLS handshake within this time, a client is retrying, which points to a real problem. */
const RETRY_MS = 60_000;
/** Maximum number of hosts whose last abandoned handshake is remembered. */
const MAX_HOSTS = 1000;

/**
 * Calls `onFault` with the client's `host:port` for each failed TLS handshake on `server`.
 *
 * A Node client that rejects the server's certificate just closes the connection, without an alert. That looks exactly
 * like a client that was killed. So the message blames the certificate only if the same host abandons a second
 * handshake soon afterwards.
 */
export function watchHandshakes(server: Server, onFault: (from: string, fault: string) => void): void {
  const leftAt = new Map<string | undefined, number>();
  const explainLeaving = (host: string | undefined): string => {
    const sinceMs = performance.now() - (leftAt.get(host) ?? -Infinity);
    if (sinceMs < SAME_END_MS) return CLOSED_IN_HANDSHAKE;
    if (leftAt.size >= MAX_HOSTS) leftAt.clear();
    leftAt.set(host, performance.now());
    if (sinceMs > RETRY_MS) return CLOSED_IN_HANDSHAKE;
    return `${CLOSED_IN_HANDSHAKE} again: it may not accept this end's certificate`;
  };
  server.on("tlsClientError", (error: Error, socket: TLSSocket) => {
    const tcp = tcpSocketOf(socket);
    const hasLeft = codeOf(error) === "ECONNRESET";
    const fault = tlsFault(error, socket);
    onFault(endpoint(tcp), fault ?? (hasLeft ? explainLeaving(tcp.remoteAddress) : error.message));
  });
}

/** Whether a client's error says that the server closed the connection before the TLS handshake was complete. */
export function isClosedInHandshake(error: unknown): boolean {
  return isError(error) && error.message.includes("before secure TLS connection");
}

/**
 * Returns the other end's `host:port`. Once a connection has closed, Node only knows the address if it was read
 * earlier.
 */
export function endpoint(socket: Socket): string {
  return `${unmapped(socket.remoteAddress ?? "?")}:${socket.remotePort ?? 0}`;
}

/** The TCP connection below TLS, which Node keeps in an undocumented field. */
export function tcpSocketOf(socket: Socket): Socket {
  const { _parent: below } = socket as { readonly _parent?: unknown };
  return below instanceof Socket ? below : socket;
}

/** Whether a connection begins with the record of a ClientHello (RFC 8446 §5.1). */
export function isTlsHello(first: Uint8Array): boolean {
  return first[0] === 0x16 && first[1] === 0x03;
}

function wrongName(error: unknown): string {
  const { host = "it", cert } = error as { host?: string; cert?: { subjectaltname?: string } };
  const names = cert?.subjectaltname ?? "no address or name";
  return `its certificate is for ${names}, not for ${host}`;
}

function codeOf(error: unknown): string {
  if (typeof error === "string") return error;
  if (!isError(error) || !("code" in error)) return "";
  if (error.code !== "EPROTO") return String(error.code);
  // If a write failed, OpenSSL's reason is only in the message.
  const [, reason = ""] = /:SSL routines:[^:]*:([^:]+):/.exec(error.message) ?? [];
  return `ERR_SSL_${reason.toUpperCase().replaceAll(" ", "_")}`;
}
