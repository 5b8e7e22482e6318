/** The second port in a line `server.N` is the HTTP port of that node. */

import { get, type IncomingMessage } from "node:http";
import { get as getSecurely, type RequestOptions } from "node:https";
import { isIP } from "node:net";
import { setTimeout as pause } from "node:timers/promises";

import type { ConfiguredServer } from "./configured-servers.ts";

const ANSWER_MS = 1000;

/** Whether a server answers, as a member or while it waits to be added. */
export async function isRunning(
  server: ConfiguredServer,
  tls: RequestOptions | undefined,
): Promise<boolean> {
  // A server that has just been removed closes its ports for half a second.
  const response = await getStatus(server, tls)
    .catch(() => pause(ANSWER_MS).then(() => getStatus(server, tls)))
    .catch(() => undefined);
  response?.destroy();
  return response !== undefined;
}

/** Requests the node's report. Rejects without an answer. */
export function getStatus(
  { host, electionPort: port }: ConfiguredServer,
  tls: RequestOptions | undefined,
): Promise<IncomingMessage> {
  return new Promise((resolve, reject) => {
    // A server with `0.0.0.0` in its own line would reject its name in this header. TLS still checks `host`.
    const names = { headers: { Host: "localhost" }, servername: isIP(host) === 0 ? host : "" };
    const options = { host, port, path: "/status", agent: false, timeout: ANSWER_MS, ...names };
    const request =
      tls === undefined ? get(options, resolve) : getSecurely({ ...tls, ...options }, resolve);
    request.once("error", reject);
    request.once("timeout", () => request.destroy(new Error("no answer")));
  });
}
