/**
 * Implements `self.serve`: an ordinary HTTP server on simulated sockets, for a handler that takes a standard `Request`.
 */

import { once } from "node:events";
import http from "node:http";

import type { AppProcess } from "./app-process.ts";
import type { HttpHandler } from "./interfaces.ts";
import { listen } from "./sockets.ts";
import { EVERY_PORT } from "./tcp.ts";

export function serve(process: AppProcess, handler: HttpHandler): void {
  if (typeof handler !== "function" || "listen" in handler) {
    throw new TypeError(
      "serve needs a function from a Request to a Response, as in serve(app.fetch). With Express, Fastify or node:http, call app.listen instead",
    );
  }
  if (process.tcp.ports.has(EVERY_PORT))
    throw new TypeError(`${process.name} already serves HTTP; give each server its own host`);
  const server = http.createServer((incoming, outgoing) => {
    const hangUp = new AbortController();
    const { signal } = hangUp;
    outgoing.on("close", () => outgoing.writableEnded || hangUp.abort());
    const chunks: Buffer[] = [];
    const respond = async (): Promise<void> => {
      const request = requestOf(incoming, Buffer.concat(chunks), signal);
      const response = await handler(request);
      if (typeof (response as Partial<Response> | undefined)?.status !== "number")
        throw new TypeError(`the handler must return a Response, but did not for ${request.method} ${request.url}`);
      // The handler has returned, so it cannot catch an error of its stream. A real server closes the connection.
      await send(response, outgoing, signal).catch(() => outgoing.destroy());
    };
    const fail = (error: Partial<Error> | undefined): void => {
      // A handler that only obeys its request's signal has done nothing wrong.
      if (!signal.aborted || error?.name !== "AbortError") process.fail(error);
    };
    incoming.on("data", (chunk: Buffer) => chunks.push(chunk)).on("end", () => void respond().catch(fail));
  });
  listen(process, server, EVERY_PORT);
}

function requestOf(incoming: http.IncomingMessage, body: Buffer, signal: AbortSignal): Request {
  const { method = "GET", headersDistinct, url } = incoming;
  const headers = new Headers(Object.entries(headersDistinct).map(([name, values]) => [name, values!.join(", ")]));
  const origin = `${headers.get("x-forwarded-proto") ?? "http"}://${headers.get("host")}`;
  return new Request(`${origin}${url}`, { method, headers, signal, ...(body.length > 0 && { body }) });
}

async function send(response: Response, outgoing: http.ServerResponse, signal: AbortSignal): Promise<void> {
  for (const [name, value] of response.headers) outgoing.appendHeader(name, value);
  outgoing.writeHead(response.status, response.statusText);
  // The head travels together with a body that is ready, but does not wait for a slow one.
  const flush = setImmediate(() => outgoing.flushHeaders());
  const reader = response.body?.getReader();
  const cancel = (): void => void reader?.cancel().catch(() => {});
  if (signal.aborted || outgoing.req.method === "HEAD") cancel();
  else signal.addEventListener("abort", cancel);
  for (let next = await reader?.read(); next?.done === false; next = await reader?.read())
    if (!outgoing.write(next.value)) await once(outgoing, "drain", { signal });
  clearImmediate(flush);
  outgoing.end();
}
