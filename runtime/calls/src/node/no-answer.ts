/**
 * Translates connection errors into explanations for the user, and decides whether the request may have reached the
 * node.
 */

import { isError } from "@quorate/kernel";
import {
  CLOSED_WITHOUT_ANSWER,
  connectFault,
  isClosedInHandshake,
  CLOSED_IN_HANDSHAKE,
  SLOW_LOOKUP,
  tlsFault,
} from "@quorate/net";

import { NodeFailure } from "../failover.ts";

export interface NoAnswer {
  readonly type: "noAnswer";
  readonly reason: string;
  /** Whether no process seems to listen at the address. */
  readonly absent: boolean;
}

interface Attempt {
  readonly timeoutMs: number;
  /** Present if the connection was encrypted. */
  readonly tls?: object | undefined;
}

/** The first byte of a TLS record that holds an alert. */
const TLS_ALERT = 21;

/** Errors that occur before the request is sent. */
const UNSENT = new Set([
  "ECONNREFUSED",
  "ENOTFOUND",
  "EHOSTUNREACH",
  "ENETUNREACH",
  "EAI_AGAIN",
  "ENOENT",
  "EACCES",
  SLOW_LOOKUP,
]);

export function noAnswer(error: unknown, { timeoutMs, tls }: Attempt): NoAnswer {
  const code = codeOf(error);
  const because = (reason: string, absent: boolean): NoAnswer => {
    return { type: "noAnswer", reason, absent };
  };
  if (code === "ABORT_ERR" || code === "ETIMEDOUT") return because(`no answer within ${timeoutMs} ms`, true);
  if (code === "ECONNREFUSED") return because("connection refused", true);
  if (code === "ENOENT") return because("no such socket", true);
  if (code === "ENOTFOUND") return because("unknown host", true);
  // The server closed the connection during the TLS handshake. The client's certificate cannot be the cause, because
  // the server checks it only after the handshake.
  if (isClosedInHandshake(error)) return because(CLOSED_IN_HANDSHAKE, false);
  if (code === "ECONNRESET" || isTlsAlert(error))
    return because(CLOSED_WITHOUT_ANSWER[tls === undefined ? "plain" : "tls"], false);
  return because(isError(error) ? connectFault(error) : String(error), UNSENT.has(code));
}

/**
 * Whether a plain HTTP request was answered with a TLS alert. Servers with a recent OpenSSL send one before they close
 * the connection, and Node's parser then reports only that the response is not HTTP.
 */
function isTlsAlert(error: unknown): boolean {
  const packet = isError(error) && "rawPacket" in error ? error.rawPacket : undefined;
  return packet instanceof Uint8Array && packet[0] === TLS_ALERT;
}

/**
 * Whether the node may have received a request that failed with this error. No request is sent before the TLS handshake
 * is complete.
 */
export function mayBeSent(error: unknown): boolean {
  return !UNSENT.has(codeOf(error)) && tlsFault(error) === undefined;
}

/**
 * Converts a connection error into a `NodeFailure`. If the server speaks another protocol, the failure is marked
 * `isFinal`, because a retry cannot help.
 */
export function notConnected(
  endpoint: string,
  error: unknown,
  attempt: Attempt,
  isFinal: boolean = false,
): NodeFailure {
  const { reason, absent } = noAnswer(error, attempt);
  if (codeOf(error) === "EPROTONOSUPPORT") return new NodeFailure("absent", reason, { isFinal: true });
  // A DNS lookup that took too long is never a final failure, because its result may arrive in time for the next
  // attempt.
  if (codeOf(error) === SLOW_LOOKUP) return new NodeFailure("absent", reason);
  if (absent) return new NodeFailure("absent", reason, { isFinal });
  return new NodeFailure("rejected", `no node answers at ${endpoint} (${reason})`, { isFinal });
}

function codeOf(error: unknown): string {
  return isError(error) && "code" in error ? String(error.code) : "";
}
