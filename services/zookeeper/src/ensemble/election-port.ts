/**
 * Sends requests to another server's election port, the second port in its `server.N` line. In Quorate, that is the
 * node's HTTP port.
 */

import { type IncomingMessage, request } from "node:http";
import { request as requestSecurely, type RequestOptions } from "node:https";
import { isIP, type Socket } from "node:net";
import { setTimeout as pause } from "node:timers/promises";

import { resolver } from "@quorate/net";

import type { ConfiguredServer } from "./configured-servers.ts";

const ANSWER_MS = 1000;

interface CallOptions {
  /** How long the other server may be silent. */
  readonly timeoutMs?: number;
  readonly signal?: AbortSignal;
  /** Returns further headers, once the TLS handshake is complete. */
  readonly headersFor?: ((socket: Socket) => Record<string, string>) | undefined;
}

/** Whether a server answers, as a member or while it waits to be added. */
export async function isRunning(server: ConfiguredServer, tls: RequestOptions | undefined): Promise<boolean> {
  // Try twice, because a server that has just been removed closes its ports for half a second.
  const ask = () => requestAt(server, "GET", "/status", tls);
  const response = await ask()
    .catch(() => pause(ANSWER_MS).then(ask))
    .catch(() => undefined);
  response?.destroy();
  return response !== undefined;
}

/** Sends an HTTP request to a server's election port. Rejects if there is no answer. */
export function requestAt(
  { host, electionPort: port }: ConfiguredServer,
  method: "GET" | "POST",
  path: string,
  tls: RequestOptions | undefined,
  { timeoutMs: timeout = ANSWER_MS, signal, headersFor }: CallOptions = {},
): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    // Send `localhost` as the `Host` header. A server that is configured with `0.0.0.0` does not know its real name,
    // and would reject it. TLS still verifies `host`.
    const names = { headers: { Host: "localhost" }, servername: isIP(host) === 0 ? host : "" };
    const attempt = resolver.attempt({ host, port });
    const options = { host, port, method, path, agent: false, timeout, signal, ...names, ...attempt.options };
    const sent = tls === undefined ? request(options, resolve) : requestSecurely({ ...tls, ...options }, resolve);
    sent.on("error", reject).once("error", () => attempt.fail());
    sent.once("timeout", () => sent.destroy(new Error("no answer")));
    if (headersFor === undefined) return void sent.end();
    sent.once("socket", (socket) => {
      socket.once("secureConnect", () => sent.setHeaders(new Headers(headersFor(socket))).end());
    });
  });
}
