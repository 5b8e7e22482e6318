/**
 * The node's side of HTTP hooks: each call is a signed POST request. Its body is the hook's argument as JSON, with the
 * hook's name in `type` and any `update` in base64. The application's side is in `hook-handler.ts`.
 */

import { isError } from "@quorate/kernel";
import type { Json } from "@quorate/crdt/document";
import { decodeText } from "@quorate/net/text-file";

import type { Grant, Hooks, StatelessAnswer } from "./hooks.ts";
import { signedHeaders } from "./signature.ts";

export interface HttpHooksOptions {
  /** The URL of each hook, or "" if that hook is not used. */
  readonly urls: { readonly [Name in keyof Hooks]-?: string };
  readonly key: Uint8Array;
  readonly timeoutMs: number;
}

export function httpHooks({ urls, key, timeoutMs }: HttpHooksOptions): Hooks {
  /**
   * Calls one hook. It rejects unless the response has one of the `statuses`, so that a wrong URL or a proxy's error
   * page is not mistaken for an answer.
   */
  const post = async (type: keyof Hooks, request: object, statuses: readonly number[]) => {
    const body = JSON.stringify({ type, ...request });
    const response = await fetch(urls[type], {
      method: "POST",
      headers: { "content-type": "application/json", ...signedHeaders(key, body, Date.now()) },
      body,
      redirect: "manual",
      signal: AbortSignal.timeout(timeoutMs),
    }).catch((error: Error) => {
      // Throw the cause, because `fetch`'s own message is always just "fetch failed".
      throw isError(error.cause) ? error.cause : error;
    });
    const { status } = response;
    const bytes = Buffer.from(await response.arrayBuffer());
    if (statuses.includes(status)) return { status, bytes, headers: response.headers };
    throw new Error(`status ${status}: ${bytes.toString("utf8", 0, 200)}`);
  };
  const all: Hooks = {
    authenticate: async (request) => {
      const { status, bytes } = await post("authenticate", request, [200, 401, 403]);
      // The cast is safe, because the gateway validates the result of every hook.
      return status === 200 ? (JSON.parse(decodeText(bytes, "the hook's answer")) as Grant) : undefined;
    },
    load: async (request) => {
      const { status, bytes, headers } = await post("load", request, [200, 204]);
      if (status === 204) return undefined;
      const isJson = headers.get("content-type")?.startsWith("application/json") === true;
      return isJson ? (JSON.parse(decodeText(bytes, "the hook's answer")) as Record<string, Json>) : bytes;
    },
    change: (change) => {
      const update = change.update.toBase64();
      return post("change", { ...change, update }, [200, 201, 202, 204]);
    },
    stateless: async (message) => {
      const { status, bytes } = await post("stateless", message, [200, 204]);
      return status === 200 ? (JSON.parse(decodeText(bytes, "the hook's answer")) as StatelessAnswer) : undefined;
    },
  };
  // The cast is safe, because the keys of `all` are the names of hooks.
  const given = Object.entries(all).filter(([name]) => urls[name as keyof Hooks] !== "");
  return Object.fromEntries(given);
}
