/** Requests for the content of documents, over HTTP to any node of a cluster. */

import { Failover, NodeFailure } from "@quorate/calls";

import { DocumentContent, refusalIn, type Reply, type Send } from "./content.ts";
import { serviceUrl } from "./service-url.ts";

export interface DocumentClientOptions {
  /** Addresses of nodes, such as `http://10.0.0.1:7500`. If one fails, the next is used. */
  readonly endpoints: readonly string[];
  /**
   * The access token, for a cluster that requires one. If it is a function, it is called for each request. Browsers
   * also send their cookies.
   */
  readonly token?: string | (() => string | Promise<string>);
  /** Timeout for a call, including all retries. Default: 60 s. */
  readonly timeoutMs?: number;
}

/** Reads and changes documents without a WebSocket, in browsers and Node. */
export class DocumentClient extends DocumentContent {
  /**
   * Creates a client for the given nodes.
   * @example
   * const content = new DocumentClient({ endpoints: ["http://127.0.0.1:7500"] });
   */
  constructor(options: DocumentClientOptions) {
    super(overHttp(options));
  }
}

function overHttp({ endpoints, token = "", timeoutMs = 60_000 }: DocumentClientOptions): Send {
  const failover = new Failover(endpoints, { isRandom: true });
  return async (name, query, given) => {
    if (/^\.{0,2}$/.test(name)) throw new RangeError(`"${name}" cannot be used as a document name in a URL`);
    const own = typeof token === "string" ? token : await token();
    const headers = own === "" ? {} : { Authorization: `Bearer ${own}` };
    const method = given === undefined ? "GET" : typeof given === "string" ? "PUT" : "PATCH";
    // The cast is needed because the browser's `fetch` types exclude arrays in shared memory.
    const body = (given ?? null) as Uint8Array<ArrayBuffer> | string | null;
    const attempt = (endpoint: string, leftMs: number): Promise<Reply> => {
      const url = `${serviceUrl(endpoint)}/${encodeURIComponent(name)}?${query.toString()}`;
      // Give each node only its share of the timeout, so that one that hangs leaves time for the others.
      const signal = AbortSignal.timeout(Math.ceil(Math.min(leftMs, timeoutMs / endpoints.length)));
      return fetchReply(new Request(url, { method, headers, body, signal, credentials: "include" }));
    };
    // JSON is not sent again after an unknown outcome, because two nodes could each insert the same difference.
    const effect = ({ GET: "none", PATCH: "idempotent", PUT: "once" } as const)[method];
    return failover.run(attempt, { effect, deadline: performance.now() + timeoutMs });
  };
}

/**
 * Sends one request to one node.
 * @throws NodeFailure if another node, or a later attempt, may succeed.
 */
async function fetchReply(request: Request): Promise<Reply> {
  let reply: Reply;
  try {
    const response = await fetch(request);
    reply = { status: response.status, body: new Uint8Array(await response.arrayBuffer()) };
  } catch (error) {
    // Node puts the real reason in the error's `cause`. Browsers give no reason.
    const { message, code } = ((error as Error).cause ?? error) as Error & { code?: unknown };
    const type = code === "ECONNREFUSED" || code === "ENOTFOUND" ? "absent" : "unknown";
    throw new NodeFailure(type, `${new URL(request.url).host}: ${message}`, { cause: error });
  }
  if (reply.status === 200) return reply;
  const { code, error } = refusalIn(reply);
  if (reply.status === 503 || (reply.status === 404 && code === "")) {
    throw new NodeFailure("rejected", error);
  }
  if (reply.status === 502 || reply.status === 504) throw new NodeFailure("unknown", error);
  return reply;
}
