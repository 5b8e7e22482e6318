/** HTTP responses, as data. */

import type { IncomingMessage, OutgoingHttpHeaders, ServerResponse } from "node:http";

export interface HttpResponse {
  readonly status: number;
  /** Media type of the body. */
  readonly type: string;
  /**
   * The body. A stream is read only as fast as the client receives it. Its iteration is always started, even if the
   * client is gone, so that it can release its resources.
   */
  readonly body: string | Uint8Array | AsyncIterable<Uint8Array>;
  readonly headers?: OutgoingHttpHeaders;
}

export function json(status: number, value: unknown): HttpResponse {
  return { status, type: "application/json; charset=utf-8", body: `${JSON.stringify(value)}\n` };
}

/** Timeout for a client to receive one part of a streamed body. */
const STALLED_MS = 30_000;

/**
 * Sends a response. A HEAD request gets no body. The promise rejects if a streamed body fails, because the client must
 * not mistake the truncated response for a complete one.
 */
export async function send(request: IncomingMessage, response: ServerResponse, answer: HttpResponse): Promise<void> {
  const { status, type, body, headers } = answer;
  const isStream = typeof body === "object" && Symbol.asyncIterator in body;
  response.writeHead(status, {
    ...headers,
    // Close the connection if the request's body was not read completely, because the rest would be parsed as the next
    // request.
    ...(request.complete ? {} : { Connection: "close" }),
    "Content-Type": type,
    ...(isStream ? {} : { "Content-Length": Buffer.byteLength(body) }),
  });
  if (isStream) await sendStream(response, body);
  else response.end(request.method === "HEAD" ? undefined : body);
}

async function sendStream(response: ServerResponse, body: AsyncIterable<Uint8Array>): Promise<void> {
  for await (const part of body) {
    if (response.destroyed) return;
    if (!response.write(part)) await drained(response);
  }
  response.end();
}

/** Resolves when the response's send buffer has drained, or the client has disconnected. */
function drained(response: ServerResponse): Promise<void> {
  return new Promise((resolve) => {
    const stalled = setTimeout(() => response.destroy(), STALLED_MS);
    const end = (): void => {
      clearTimeout(stalled);
      response.off("drain", end);
      response.off("close", end);
      resolve();
    };
    response.on("drain", end);
    response.on("close", end);
  });
}
