/** Requests with JSON bodies to the HTTP ports of nodes, over persistent connections. */

import http from "node:http";
import https from "node:https";

import { checkServerIdentity } from "@quorate/net";

/** Certificates as PEM. */
export interface ClientTls {
  readonly ca?: string;
  readonly cert?: string;
  readonly key?: string;
}

export interface TextResponse {
  readonly status: number;
  readonly text: string;
}

export class JsonClient {
  private readonly tls: ClientTls | undefined;
  private readonly headers: Readonly<Record<string, string>>;
  private readonly agent: http.Agent;

  /**
   * @param tls - Undefined if the nodes do not use TLS.
   * @param headers - Of all requests.
   */
  constructor(tls: ClientTls | undefined, headers: Readonly<Record<string, string>> = {}) {
    this.tls = tls;
    this.headers = { ...headers, "Content-Type": "application/json" };
    const options = { keepAlive: true };
    this.agent =
      tls === undefined
        ? new http.Agent(options)
        : new https.Agent({ ...options, ...tls, checkServerIdentity });
  }

  /**
   * Sends a POST, or a GET without a body, to the node at `host:port`.
   * @param more - Further headers of this request.
   * @throws Error with the code `ETIMEDOUT` without a response within `waitMs`. The node may have received the request.
   */
  send(
    endpoint: string,
    path: string,
    body: object | undefined,
    waitMs: number,
    more: Readonly<Record<string, string>> = {},
  ): Promise<TextResponse> {
    return new Promise((resolve, reject) => {
      const { agent, tls } = this;
      const headers = { ...this.headers, ...more };
      const url = `${tls === undefined ? "http" : "https"}://${endpoint}${path}`;
      const method = body === undefined ? "GET" : "POST";
      // Unlike `request.setTimeout`, the option includes the time to connect.
      const options = { agent, headers, method, timeout: waitMs };
      const request = (tls === undefined ? http : https).request(url, options, (response) => {
        const chunks: Buffer[] = [];
        response.on("data", (chunk: Buffer) => chunks.push(chunk));
        response.on("error", reject);
        response.on("end", () => {
          const text = Buffer.concat(chunks).toString("utf8");
          resolve({ status: response.statusCode ?? 0, text });
        });
      });
      request.on("timeout", () => {
        const error = new Error(`${endpoint} does not answer`);
        request.destroy(Object.assign(error, { code: "ETIMEDOUT" }));
      });
      request.on("error", reject);
      request.end(body === undefined ? undefined : JSON.stringify(body));
    });
  }

  close(): void {
    this.agent.destroy();
  }
}
