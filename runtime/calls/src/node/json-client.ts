/** A small HTTP client that sends JSON requests to the nodes' HTTP ports. */

import http from "node:http";
import https from "node:https";

import { type Attempt, checkServerIdentity, netOptions, parseAddress, resolver } from "@quorate/net";

export interface TextResponse {
  readonly status: number;
  readonly text: string;
}

export interface JsonClientOptions {
  /**
   * If false, each request opens its own connection, so a failure to connect proves that nothing was sent. Default
   * true.
   */
  readonly keepAlive?: boolean;
  /** The largest response that `send` accepts. Default: no limit. */
  readonly responseBytes?: number;
}

type Headers = Readonly<Record<string, string>>;

const CONNECT_MS = 3000;

export class JsonClient {
  private readonly isSecure: boolean;
  private readonly keepAlive: boolean;
  private readonly responseBytes: number;
  private readonly agent: http.Agent;

  /** @param tls - Undefined if the nodes do not use TLS. */
  constructor(
    tls: https.AgentOptions | undefined,
    { keepAlive = true, responseBytes = Infinity }: JsonClientOptions = {},
  ) {
    this.isSecure = tls !== undefined;
    this.keepAlive = keepAlive;
    this.responseBytes = responseBytes;
    this.agent =
      tls === undefined ? new http.Agent({ keepAlive }) : new https.Agent({ keepAlive, checkServerIdentity, ...tls });
  }

  /**
   * Sends a POST to the node at `host:port` or `unix:path`, or a GET if there is no body. A body of bytes is
   * uploaded as it is, with a PUT.
   * @throws Error with the code `ETIMEDOUT` if the whole response does not arrive within `waitMs`. The node may still
   *   have received the request.
   */
  send(
    endpoint: string,
    path: string,
    body: object | undefined,
    waitMs: number,
    headers?: Headers,
  ): Promise<TextResponse> {
    return new Promise((resolve, reject) => {
      const request = this.begin(endpoint, path, body, headers).on("error", reject);
      const timer = setTimeout(() => request.destroy(timedOut(endpoint)), waitMs);
      request.on("close", () => clearTimeout(timer));
      request.on("response", (response) => {
        const chunks: Buffer[] = [];
        let bytes = 0;
        response.on("data", (chunk: Buffer) => {
          bytes += chunk.length;
          if (bytes > this.responseBytes) response.destroy(new Error("the response is too large"));
          else chunks.push(chunk);
        });
        response.on("error", reject);
        response.on("end", () => {
          resolve({ status: response.statusCode ?? 0, text: Buffer.concat(chunks).toString("utf8") });
        });
      });
    });
  }

  /**
   * Works like {@link send}, but returns the response as a stream for the caller to read. `idleMs` limits each pause in
   * the stream.
   */
  open(endpoint: string, path: string, body: object, idleMs: number, headers?: Headers): Promise<http.IncomingMessage> {
    return new Promise((resolve, reject) => {
      const request = this.begin(endpoint, path, body, headers);
      request.on("error", reject).on("response", resolve);
      request.setTimeout(idleMs, () => request.destroy(timedOut(endpoint)));
    });
  }

  close(): void {
    this.agent.destroy();
  }

  private begin(
    endpoint: string,
    path: string,
    body: object | undefined,
    more: Headers | undefined,
  ): http.ClientRequest {
    const { agent, isSecure } = this;
    const address = parseAddress(endpoint);
    const target = address && netOptions(address);
    const socketPath = target !== undefined && "path" in target ? target.path : undefined;
    const host = socketPath === undefined ? endpoint : "localhost";
    const url = `${isSecure ? "https" : "http"}://${host}${path}`;
    const isUpload = body instanceof Uint8Array;
    const method = body === undefined ? "GET" : isUpload ? "PUT" : "POST";
    const headers = { "Content-Type": isUpload ? "application/octet-stream" : "application/json", ...more };
    const attempt = address && resolver.attempt(address);
    const options = { agent, headers, method, socketPath, ...attempt?.options };
    const request = (isSecure ? https : http).request(url, options);
    request.once("error", () => attempt?.fail());
    if (!this.keepAlive && attempt !== undefined) limitConnecting(request, attempt);
    return request.end(isUpload ? body : body && JSON.stringify(body));
  }
}

/**
 * Sets a time limit on connecting. A machine that is down does not refuse the connection, so the attempt would
 * otherwise hang.
 */
function limitConnecting(request: http.ClientRequest, attempt: Attempt): void {
  const endLimit = attempt.limit(CONNECT_MS, (slowLookup) => {
    const error = new Error(`no connection within ${CONNECT_MS} ms`);
    request.destroy(slowLookup ?? Object.assign(error, { code: "EHOSTUNREACH" }));
  });
  request.once("socket", (socket) => socket.once("connect", endLimit));
  request.once("close", endLimit);
}

function timedOut(endpoint: string): Error {
  return Object.assign(new Error(`${endpoint} does not answer`), { code: "ETIMEDOUT" });
}
