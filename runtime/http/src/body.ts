/** Request bodies with a size limit. */

import type { IncomingMessage } from "node:http";

import { hasMoreValues } from "@quorate/net";

import { type HttpResponse, json } from "./response.ts";

/** The body, or the error response to a request with a wrong type or a body that is too long. */
export type Body<T> = { readonly value: T } | { readonly refusal: HttpResponse };

/** JSON values of a body. They are parsed in one step, which delays heartbeats. */
const VALUES = 200_000;

/** Reads a body of `application/json`. */
export async function readJson(request: IncomingMessage, maxBytes: number): Promise<Body<unknown>> {
  const refuse = (status: number, error: string) => {
    return { refusal: json(status, { error, code: "badRequest" }) };
  };
  if (!/^application\/json\s*(;|$)/i.test(request.headers["content-type"] ?? "")) {
    return refuse(415, "the body must be JSON, with Content-Type: application/json");
  }
  const text = await readText(request, maxBytes);
  if (text === undefined) return refuse(413, `the body is longer than ${maxBytes} bytes`);
  if (hasMoreValues(text, VALUES))
    return refuse(413, `the body has more than ${VALUES} JSON values`);
  try {
    return { value: JSON.parse(text) as unknown };
  } catch {
    return refuse(400, "the body is not valid JSON");
  }
}

/** Reads a body of any type; undefined if it is too long. */
export function readText(request: IncomingMessage, maxBytes: number): Promise<string | undefined> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    let bytes = 0;
    request.on("data", (chunk: Buffer) => {
      bytes += chunk.length;
      if (bytes <= maxBytes) chunks.push(chunk);
      else resolve(undefined);
    });
    request.on("error", reject);
    request.on("end", () => resolve(Buffer.concat(chunks).toString("utf8")));
  });
}
