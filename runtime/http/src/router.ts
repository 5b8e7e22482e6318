/** Routes requests by path and method. */

import { messageOf } from "@quorate/kernel";
import type { IncomingMessage } from "node:http";

import type { HttpHandler } from "@quorate/net";

import { type HttpResponse, json, send } from "./response.ts";
import { foreignHost, foreignOrigin } from "./origin.ts";
import { UnreadResponses } from "./unread-responses.ts";

export interface Route {
  /**
   * The HTTP method that the route accepts. `GET` includes HEAD. A route with `ANY` gets every request, even cross-site
   * ones, so it must check the method and the origin itself.
   */
  readonly method: "GET" | "POST" | "ANY";
  readonly answer: (request: IncomingMessage) => Promise<HttpResponse> | HttpResponse;
}

export interface RouterOptions {
  /**
   * Returns the routes by path, and is called for each request. A path that ends with `/*` matches every name directly
   * below it that has no route of its own. `/FIRST/**` matches every request below `/FIRST`, at any depth, that no
   * other route takes.
   */
  readonly routes: () => ReadonlyMap<string, Route>;
  /**
   * Returns why some routes are missing for now, or undefined if none is. A path without a route then gets
   * status 503, because a client would take 404 to mean that the thing which it asked for does not exist.
   */
  readonly outage?: () => string | undefined;
  /** Headers of all responses. */
  readonly headers?: Readonly<Record<string, string>>;
  /**
   * Returns the host names that requests may use, in addition to this server's IP addresses. By default any name is
   * accepted, except on a loopback address.
   */
  readonly hostNames?: () => readonly string[];
  /** Memory for responses that clients have not read. Default 512 MiB. */
  readonly unreadBytes?: number;
}

const NO_ROOM = json(503, {
  error: "the node has too little memory for the response right now: try again",
  code: "unavailable",
});

/** The handler of an HTTP port. It refuses requests from pages of other sites. */
export function router({ routes, outage, headers, hostNames, unreadBytes }: RouterOptions): HttpHandler {
  const unread = new UnreadResponses(unreadBytes);
  return async (request, response) => {
    const known = routes();
    const route = routeOf(request, known);
    const refusal = (route?.method === "ANY" ? foreignHost : foreignOrigin)(request, hostNames);
    const wanted =
      refusal === undefined
        ? await answerTo(request, route, known, outage).catch((error: unknown) => {
            return json(500, { error: messageOf(error) });
          })
        : json(403, { error: refusal });
    const { body } = wanted;
    const isWhole = typeof body === "string" || body instanceof Uint8Array;
    const fits = !isWhole || unread.admits(response, body.length);
    const answer = fits ? wanted : NO_ROOM;
    await send(request, response, { ...answer, headers: { ...headers, ...answer.headers } });
  };
}

function routeOf(request: IncomingMessage, routes: ReadonlyMap<string, Route>): Route | undefined {
  const path = pathOf(request);
  const own = routes.get(path) ?? routes.get(`${path.slice(0, path.lastIndexOf("/"))}/*`);
  if (own !== undefined && takes(own, request)) return own;
  return routes.get(`${path.slice(0, path.indexOf("/", 1) + 1)}**`) ?? own;
}

async function answerTo(
  request: IncomingMessage,
  route: Route | undefined,
  routes: ReadonlyMap<string, Route>,
  outage: RouterOptions["outage"],
): Promise<HttpResponse> {
  if (route === undefined) {
    const error = outage?.();
    if (error !== undefined) return json(503, { error, code: "unavailable" });
    return json(404, { error: `${pathOf(request)} does not exist`, paths: [...routes.keys()] });
  }
  if (takes(route, request)) return route.answer(request);
  const allowed = route.method === "GET" ? ["GET", "HEAD"] : ["POST"];
  const error = `${request.method} is not allowed, only ${allowed.join(" and ")}`;
  return { ...json(405, { error }), headers: { Allow: allowed.join(", ") } };
}

function takes(route: Route, { method }: IncomingMessage): boolean {
  return route.method === "ANY" || route.method === (method === "HEAD" ? "GET" : method);
}

function pathOf({ url = "/" }: IncomingMessage): string {
  return url.split("?", 1)[0]!;
}
