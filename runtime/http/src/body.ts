/** Request bodies with a size limit. */

import type { IncomingMessage } from "node:http";

import { budgetBytes, hasMoreValues, SharedBudget } from "@quorate/net";

import { type HttpResponse, json } from "./response.ts";

/** The body, or the error response to a request that is refused. */
export type Body<T> = { readonly value: T } | { readonly refusal: HttpResponse };

/** The reason why a body was not read, with its HTTP status. */
export interface BodyFailure {
  readonly status: number;
  readonly error: string;
}

/**
 * Maximum number of JSON values in a body. `JSON.parse` blocks the event loop, so a larger body would delay heartbeats.
 */
const VALUES = 200_000;
/**
 * Bodies up to this length are exempt from the memory budget, so that short requests still work when long ones have
 * used it up.
 */
const SHORT_BYTES = 16 << 10;
/**
 * Timeout for the rest of a body once it has exceeded `SHORT_BYTES`. The port's own request timeout may be longer, for
 * uploads that are not collected in memory.
 */
const LONG_MS = 10_000;
const ABORTED: BodyFailure = { status: 400, error: "the client has aborted the request" };

/** The memory budget for partly received bodies, shared by all ports of the process. */
const partial = new SharedBudget(budgetBytes(256 << 20));

/** Reads a body of `application/json`. */
export async function readJson(request: IncomingMessage, maxBytes: number): Promise<Body<unknown>> {
  const refuse = (status: number, error: string) => {
    return { refusal: json(status, { error, code: status === 503 ? "unavailable" : "badRequest" }) };
  };
  if (!/^application\/json\s*(;|$)/i.test(request.headers["content-type"] ?? "")) {
    return refuse(415, "the body must be JSON, with Content-Type: application/json");
  }
  const text = await readText(request, maxBytes);
  if (typeof text !== "string") return refuse(text.status, text.error);
  if (hasMoreValues(text, VALUES))
    return refuse(413, `the body has more than ${VALUES} JSON values: split the request`);
  try {
    return { value: JSON.parse(text) as unknown };
  } catch {
    return refuse(400, "the body is not valid JSON");
  }
}

/** Reads a body of any content type as UTF-8 text. */
export async function readText(request: IncomingMessage, maxBytes: number): Promise<string | BodyFailure> {
  const body = await readBytes(request, maxBytes);
  return Buffer.isBuffer(body) ? body.toString("utf8") : body;
}

/**
 * Reads a body of at most `maxBytes` into one buffer. A process with little memory has a lower limit, because one body
 * may take only half of the budget for all of them.
 * @param longMs - Timeout for the rest of a body once it has exceeded 16 KiB.
 */
export function readBytes(
  request: IncomingMessage,
  maxBytes: number,
  longMs: number = LONG_MS,
): Promise<Buffer | BodyFailure> {
  if (request.destroyed) return Promise.resolve(ABORTED);
  const limit = Math.min(maxBytes, Math.floor(partial.total / 2));
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    let bytes = 0;
    let held = 0;
    let deadline: NodeJS.Timeout | undefined;
    const release = (): void => {
      request.off("data", onData);
      clearTimeout(deadline);
      partial.give(held);
      held = 0;
      chunks.length = 0;
    };
    const finish = (result: Buffer | BodyFailure): void => {
      release();
      resolve(result);
    };
    const refuse = (status: number, error: string): void => finish({ status, error });
    const onData = (chunk: Buffer): void => {
      bytes += chunk.length;
      if (bytes > limit) return refuse(413, `the body is longer than ${limit} bytes`);
      chunks.push(chunk);
      if (bytes <= SHORT_BYTES) return;
      if (!partial.take(bytes - held, held)) {
        return refuse(503, "too many large requests are in progress: try again");
      }
      held = bytes;
      deadline ??= setTimeout(refuse, longMs, 408, "the request body is arriving too slowly");
    };
    request.on("data", onData);
    request.on("error", (error) => {
      release();
      reject(error);
    });
    request.on("end", () => finish(Buffer.concat(chunks)));
    request.on("close", () => finish(ABORTED));
  });
}
