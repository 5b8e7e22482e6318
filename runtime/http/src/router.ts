/** Routes requests by path and method. */

import type { IncomingMessage } from "node:http";

import type { HttpHandler } from "@quorate/net";

import { type HttpResponse, json, send } from "./response.ts";
import { foreignOrigin } from "./origin.ts";
import { UnreadResponses } from "./unread-responses.ts";

export interface Route {
  /** GET includes HEAD. */
  readonly method: "GET" | "POST";
  readonly answer: (request: IncomingMessage) => Promise<HttpResponse> | HttpResponse;
}

export interface RouterOptions {
  /** Routes by path; a path that ends with `/*` has all names below it that have no route. Read for each request. */
  readonly routes: () => ReadonlyMap<string, Route>;
  /** Headers of all responses. */
  readonly headers?: Readonly<Record<string, string>>;
  /** Names of this server besides its addresses. Default: any, but on loopback. */
  readonly hostNames?: () => readonly string[];
  /** Memory for texts that clients have not read. Default 512 MiB. */
  readonly unreadBytes?: number;
}

const NO_ROOM = json(503, {
  error: "there is no room for the response: try again",
  code: "unavailable",
});

/** The handler of an HTTP port. It refuses requests from pages of other sites. */
export function router({ routes, headers, hostNames, unreadBytes }: RouterOptions): HttpHandler {
  const unread = new UnreadResponses(unreadBytes);
  return async (request, response) => {
    const refusal = foreignOrigin(request, hostNames);
    const wanted =
      refusal === undefined
        ? await answerTo(request, routes()).catch((error: unknown) => {
            return json(500, { error: error instanceof Error ? error.message : String(error) });
          })
        : json(403, { error: refusal });
    const fits = typeof wanted.body !== "string" || unread.admits(response, wanted.body.length);
    const answer = fits ? wanted : NO_ROOM;
    await send(request, response, { ...answer, headers: { ...headers, ...answer.headers } });
  };
}

async function answerTo(
  request: IncomingMessage,
  routes: ReadonlyMap<string, Route>,
): Promise<HttpResponse> {
  const { method = "", url = "/" } = request;
  const path = url.split("?", 1)[0]!;
  const route = routes.get(path) ?? routes.get(`${path.slice(0, path.lastIndexOf("/"))}/*`);
  if (route === undefined) {
    return json(404, { error: `${path} does not exist`, paths: [...routes.keys()] });
  }
  const allowed = route.method === "GET" ? ["GET", "HEAD"] : ["POST"];
  if (allowed.includes(method)) return route.answer(request);
  const error = `${method} is not allowed, only ${allowed.join(" and ")}`;
  return { ...json(405, { error }), headers: { Allow: allowed.join(", ") } };
}
