/** Requests for the content of documents, over HTTP to any node of a cluster. */

import {
  atMost,
  type CallOptions,
  cancelled,
  checkTimeout,
  closed,
  type CloseOptions,
  closeTimeout,
  Failover,
  NodeFailure,
  QuorateError,
  startTimer,
  waitFor,
} from "@quorate/calls";
import { checkOptionNames, type OptionNames } from "@quorate/kernel";

import { DocumentContent, refusalIn, type Reply, type Send } from "./content.ts";
import { checkAccess, serviceUrl } from "./service-url.ts";

export interface DocumentClientOptions {
  /** Addresses of nodes, such as `http://10.0.0.1:7500`. If one fails, the next is used. */
  readonly endpoints: readonly string[];
  /**
   * The access token, for a cluster that requires one. If it is a function, it is called for each request. Browsers
   * also send their cookies.
   */
  readonly token?: string | (() => string | Promise<string>) | undefined;
  /** The timeout of calls that give none, including all retries. Default: 60 s, because a document may be large. */
  readonly timeoutMs?: number | undefined;
}

const OPTIONS: OptionNames<DocumentClientOptions> = { endpoints: true, token: true, timeoutMs: true };
const CLOSE_MS = 10_000;

/** Reads and changes documents without a WebSocket, in browsers and Node. */
export class DocumentClient extends DocumentContent {
  private readonly requests: Requests;
  private closing: Promise<void> | undefined;

  /**
   * Creates a client for the given nodes.
   * @throws TypeError or RangeError for an invalid option
   * @example
   * const content = new DocumentClient({ endpoints: ["http://127.0.0.1:7500"] });
   */
  constructor(options: DocumentClientOptions) {
    checkOptionNames(options, OPTIONS);
    checkAccess(options);
    checkTimeout(options.timeoutMs);
    const requests = new Requests(options);
    super({ within: (...request) => requests.send(...request) });
    this.requests = requests;
  }

  /**
   * Waits for the running calls, and then stops those that are left. They and later calls reject with QuorateError
   * `closed`.
   * @param options - `timeoutMs` is 10 s by default.
   * @throws TypeError or RangeError for an invalid option
   * @example
   * await content.close({ timeoutMs: 1000 });
   */
  async close(options: CloseOptions = {}): Promise<void> {
    const timeoutMs = closeTimeout(options, CLOSE_MS);
    await (this.closing ??= this.requests.close(timeoutMs));
  }

  /** Calls {@link close} at the end of an `await using` block. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }
}

/** The requests of one client. Each goes to one node after the other, until one answers. */
class Requests {
  private readonly options: DocumentClientOptions;
  private readonly failover: Failover;
  /** The running requests, each with the controller that stops it. */
  private readonly running = new Map<Promise<Reply>, AbortController>();
  private isClosed = false;

  constructor(options: DocumentClientOptions) {
    this.options = options;
    this.failover = new Failover(options.endpoints, { isRandom: true });
  }

  async send(
    { signal, timeoutMs = this.options.timeoutMs ?? 60_000 }: CallOptions,
    ...request: Parameters<Send>
  ): Promise<Reply> {
    if (this.isClosed) throw closed();
    const stop = new AbortController();
    const onAbort = (): void => stop.abort();
    signal?.addEventListener("abort", onAbort);
    const reply = this.ask(stop.signal, timeoutMs, ...request);
    this.running.set(reply, stop);
    try {
      return await reply;
    } catch (error) {
      if (!stop.signal.aborted || !(error instanceof QuorateError)) throw error;
      throw signal?.aborted === true ? cancelled(signal, error.outcome) : closed(error.outcome);
    } finally {
      this.running.delete(reply);
      signal?.removeEventListener("abort", onAbort);
    }
  }

  async close(timeoutMs: number): Promise<void> {
    this.isClosed = true;
    const ended = Promise.allSettled(this.running.keys());
    await atMost(timeoutMs, ended);
    for (const stop of this.running.values()) stop.abort();
    await ended;
  }

  private async ask(signal: AbortSignal, timeoutMs: number, ...[name, query, given]: Parameters<Send>): Promise<Reply> {
    if (/^\.{0,2}$/.test(name)) throw new RangeError(`"${name}" cannot be used as a document name in a URL`);
    const { endpoints, token = "" } = this.options;
    const deadline = performance.now() + timeoutMs;
    const own =
      typeof token === "string"
        ? token
        : await waitFor(Promise.resolve(token()), { signal, timeoutMs }, "the token function gave no token");
    if (signal.aborted) throw cancelled(signal);
    const headers = own === "" ? {} : { Authorization: `Bearer ${own}` };
    const method = given === undefined ? "GET" : typeof given === "string" ? "PUT" : "PATCH";
    // The cast is needed because the browser's `fetch` types exclude arrays in shared memory.
    const body = (given ?? null) as Uint8Array<ArrayBuffer> | string | null;
    // The server takes a question mark without parameters for a part of the name, so an empty query must have none.
    const search = query.toString() === "" ? "" : `?${query.toString()}`;
    let mayBeStored = false;
    const attempt = async (endpoint: string, leftMs: number): Promise<Reply> => {
      const url = `${serviceUrl(endpoint)}/${encodeURIComponent(name)}${search}`;
      const stop = new AbortController();
      const onAbort = (): void => stop.abort(new Error("it has not answered in time"));
      // Give each node only its share of the timeout, so that one that hangs leaves time for the others.
      const timer = startTimer(Math.ceil(Math.min(leftMs, timeoutMs / endpoints.length)), onAbort);
      signal.addEventListener("abort", onAbort);
      try {
        const request = new Request(url, { method, headers, body, signal: stop.signal, credentials: "include" });
        return { ...(await fetchReply(request)), mayBeStored };
      } catch (error) {
        mayBeStored ||= body !== null && error instanceof NodeFailure && error.type === "unknown";
        throw error;
      } finally {
        clearTimeout(timer);
        signal.removeEventListener("abort", onAbort);
      }
    };
    // JSON is not sent again after an unknown outcome, because two nodes could each insert the same difference.
    const effect = ({ GET: "none", PATCH: "idempotent", PUT: "once" } as const)[method];
    return this.failover.run(attempt, { effect, deadline, signal });
  }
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
