/**
 * The HTTP routes `GET`, `PATCH` and `PUT /documents/NAME`. They allow the same web origins and users as the WebSocket
 * endpoint.
 */

import { isUtf8 } from "node:buffer";
import type { IncomingMessage } from "node:http";

import { type AllowedPages, type HttpResponse, json, pageRefusal, readBytes } from "@quorate/http";

import type { OpenResult } from "../gateway/document-opener.ts";
import { roomOf } from "../wire/room-url.ts";
import { type ContentRequests, faultOf, refusal } from "./content-requests.ts";

export interface RouteOptions {
  readonly pages: AllowedPages;
  readonly requests: ContentRequests;
  /** Maximum length of an update. */
  readonly updateBytes: number;
  /** Returns the time in milliseconds since 1970. */
  readonly wallMs: () => number;
}

const METHODS = ["GET", "HEAD", "PATCH", "PUT"];
/** Timeout for uploading an update. */
const UPLOAD_MS = 600_000;

/**
 * Answers one HTTP request for a document, including its CORS headers.
 * @param end - The part of the URL after `/documents`.
 */
export async function answerOverHttp(
  request: IncomingMessage,
  end: string,
  options: RouteOptions,
): Promise<HttpResponse> {
  const fault = pageRefusal(request, options.pages);
  if (fault !== undefined) return refusal("forbidden", fault);
  const { origin } = request.headers;
  const answer = await answerAllowed(request, end, options);
  const headers = {
    ...answer.headers,
    // Set these headers here, so that they also apply inside an application's server. The content comes from users and
    // may be private.
    "Cache-Control": "no-store",
    "X-Content-Type-Options": "nosniff",
    ...(origin !== undefined && { "Access-Control-Allow-Origin": origin, "Access-Control-Allow-Credentials": "true" }),
  };
  return { ...answer, headers };
}

async function answerAllowed(
  request: IncomingMessage,
  end: string,
  { requests, updateBytes, wallMs }: RouteOptions,
): Promise<HttpResponse> {
  const { method = "", headers } = request;
  if (method === "OPTIONS") return preflight(request);
  if (!METHODS.includes(method)) {
    const error = `${method} is not allowed: GET reads a document, PATCH applies an update, and PUT writes JSON`;
    return { ...json(405, { error }), headers: { Allow: METHODS.join(", ") } };
  }
  const { name, parameters: query } = roomOf(end);
  const fault = faultOf(name, query);
  if (fault !== "") return refusal("badRequest", fault);
  const token = /^Bearer +(.*)$/i.exec(headers.authorization ?? "")?.[1] ?? query.get("token") ?? "";
  const credentials = { token, headers, parameters: Object.fromEntries(query) };
  let admitted = await requests.admit(name, credentials);
  if (admitted.type === "granted" && (method === "GET" || method === "HEAD")) {
    const isHistory = query.has("version") || query.get("as") === "versions";
    if (admitted.canWrite || !isHistory) return requests.answer({ name, query });
    return refusal("forbidden", "versions need write access, because they contain deleted content");
  }
  if (admitted.type !== "granted" || !admitted.canWrite) return refusalOf(admitted);
  const update = await readBytes(request, updateBytes, UPLOAD_MS);
  if (!(update instanceof Uint8Array)) return json(update.status, { error: update.error });
  // The client decides how long its upload takes, so its access may have expired meanwhile.
  if (wallMs() >= Math.min(admitted.untilMs, admitted.recheckMs ?? Infinity)) {
    admitted = await requests.admit(name, credentials);
    if (admitted.type !== "granted" || !admitted.canWrite) return refusalOf(admitted);
  }
  const failure = await requests.catchUp(name);
  if (failure !== undefined) return refusalOf(failure);
  const format = method === "PATCH" ? "update" : query.get("as") === "update" ? "document" : "json";
  if (format === "json" && !isUtf8(update)) return refusal("badRequest", "the body is not UTF-8 text");
  return requests.answer({ name, query, body: update, format, author: admitted.author });
}

/** Returns the answer for a client that was not admitted, or that wants to write but may only read. */
function refusalOf(admitted: OpenResult): HttpResponse {
  if (admitted.type === "granted") return refusal("forbidden", "this client may only read");
  if (admitted.type === "denied") return refusal("unauthorized", admitted.reason);
  return refusal(admitted.type === "damaged" ? "damaged" : "unavailable", admitted.reason);
}

function preflight({ headers }: IncomingMessage): HttpResponse {
  const allowed = {
    "Access-Control-Allow-Methods": METHODS.join(", "),
    "Access-Control-Allow-Headers": headers["access-control-request-headers"] ?? "",
    "Access-Control-Max-Age": "600",
  };
  return { ...json(200, {}), headers: allowed };
}
