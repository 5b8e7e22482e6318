/**
 * Sends HTTP answers in the form that Go's server gives them. HTTP allows other forms, but scripts and small client
 * libraries that were only ever tried with etcd depend on this one, down to the capitals in the names of the headers.
 */

import type { OutgoingHttpHeaders } from "node:http";

import type { HttpResponse } from "@quorate/grpc";

export const JSON_TYPE: OutgoingHttpHeaders = { "Content-Type": "application/json" };
export const TEXT_TYPE: OutgoingHttpHeaders = { "Content-Type": "text/plain; charset=utf-8" };
/** The headers of a text that Go's `http.Error` sends. etcd's probes use them for a success, too. */
export const NOSNIFF_TEXT: OutgoingHttpHeaders = { ...TEXT_TYPE, "X-Content-Type-Options": "nosniff" };

/** Sends a whole answer, with its length. */
export function sendAnswer(response: HttpResponse, status: number, headers: OutgoingHttpHeaders, body: string): void {
  response.writeHead(status, { ...headers, "Content-Length": Buffer.byteLength(body) }).end(body);
}
