/** The second port in a line `server.N` is the HTTP port of that node. */

import { type IncomingMessage, request } from "node:http";
import { request as requestSecurely, type RequestOptions } from "node:https";
import { isIP } from "node:net";
import { setTimeout as pause } from "node:timers/promises";

import { resolver } from "@quorate/net";

import type { ConfiguredServer } from "./configured-servers.ts";

const ANSWER_MS = 1000;

/** Whether a server answers, as a member or while it waits to be added. */
export async function isRunning(
  server: ConfiguredServer,
  tls: RequestOptions | undefined,
): Promise<boolean> {
  // A server that has just been removed closes its ports for half a second.
  const ask = () => requestAt(server, "GET", "/status", tls);
  const response = await ask()
    .catch(() => pause(ANSWER_MS).then(ask))
    .catch(() => undefined);
  response?.destroy();
  return response !== undefined;
}

/** Rejects without an answer. */
export function requestAt(
  { host, electionPort: port }: ConfiguredServer,
  method: "GET" | "POST",
  path: string,
  tls: RequestOptions | undefined,
): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    // A server with `0.0.0.0` in its own line would reject its name in this header. TLS still checks `host`.
    const names = { headers: { Host: "localhost" }, servername: isIP(host) === 0 ? host : "" };
    const attempt = resolver.attempt({ host, port });
    const options = {
      host,
      port,
      method,
      path,
      agent: false,
      timeout: ANSWER_MS,
      ...names,
      ...attempt.options,
    };
    const sent =
      tls === undefined
        ? request(options, resolve)
        : requestSecurely({ ...tls, ...options }, resolve);
    sent.on("error", reject).once("error", () => attempt.fail());
    sent.once("timeout", () => sent.destroy(new Error("no answer")));
    sent.end();
  });
}
