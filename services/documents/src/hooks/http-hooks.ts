/**
 * Hooks as signed POST requests. The body is the hook's argument as JSON, with its name as `type` and `update` in base64.
 * `hook-handler.ts` is the other end.
 */

import type { Grant, Hooks, StatelessAnswer } from "./hooks.ts";
import { signedHeaders } from "./signature.ts";

export interface HttpHooksOptions {
  /** The address of each hook; empty for none. */
  readonly urls: { readonly [Name in keyof Hooks]-?: string };
  readonly key: Uint8Array;
  readonly timeoutMs: number;
}

export function httpHooks({ urls, key, timeoutMs }: HttpHooksOptions): Hooks {
  /** Rejects for other statuses: neither a wrong address nor a proxy's page may pass for an answer. */
  const post = async (type: keyof Hooks, request: object, statuses: readonly number[]) => {
    const body = JSON.stringify({ type, ...request });
    const response = await fetch(urls[type], {
      method: "POST",
      headers: { "content-type": "application/json", ...signedHeaders(key, body, Date.now()) },
      body,
      redirect: "manual",
      signal: AbortSignal.timeout(timeoutMs),
    }).catch((error: Error) => {
      // Its own message is always "fetch failed".
      throw error.cause instanceof Error ? error.cause : error;
    });
    const { status } = response;
    const bytes = Buffer.from(await response.arrayBuffer());
    if (statuses.includes(status)) return { status, bytes };
    throw new Error(`status ${status}: ${bytes.toString("utf8", 0, 200)}`);
  };
  const all: Hooks = {
    authenticate: async (request) => {
      const { status, bytes } = await post("authenticate", request, [200, 401, 403]);
      // The caller checks the results of all hooks.
      return status === 200 ? (JSON.parse(bytes.toString()) as Grant) : undefined;
    },
    load: async (request) => {
      const { status, bytes } = await post("load", request, [200, 204]);
      return status === 200 ? bytes : undefined;
    },
    change: (change) => {
      const update = Buffer.from(change.update).toString("base64");
      return post("change", { ...change, update }, [200, 201, 202, 204]);
    },
    stateless: async (message) => {
      const { status, bytes } = await post("stateless", message, [200, 204]);
      return status === 200 ? (JSON.parse(bytes.toString()) as StatelessAnswer) : undefined;
    },
  };
  // The keys are those of `all`.
  const given = Object.entries(all).filter(([name]) => urls[name as keyof Hooks] !== "");
  return Object.fromEntries(given);
}
